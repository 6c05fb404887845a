version: "2"

linters:
  default: standard
  enable:
    - durationcheck
    - errorlint
    - exhaustive
    - forbidigo
    - intrange
    - misspell
    - nilerr
    - nolintlint
    - predeclared
    - sloglint
    - unconvert
    - unparam
    - usestdlibvars
    - usetesting
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        - (net.Conn).Close
        - (net.Listener).Close
        - (io.ReadCloser).Close
        # Writers that cannot fail.
        - (*strings.Builder).WriteString
        - (hash.Hash).Write
    exhaustive:
      # A switch with a default has thought of the rest.
      default-signifies-exhaustive: true
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^fmt\.Print(|f|ln)$
          msg: a library does not print; log to the injected slog.Logger
        - pattern: ^slog\.(Debug|Info|Warn|Error)(Context)?$
          msg: log to the injected slog.Logger
        - pattern: ^print(ln)?$
    nolintlint:
      require-explanation: true
      require-specific: true
    sloglint:
      no-global: all
      static-msg: true
      key-naming-case: snake
    staticcheck:
      # Comments' forms are archtest's; QF are suggestions.
      checks: [all, -ST1000, -ST1020, -ST1021, -ST1022, -QF*]
  exclusions:
    generated: lax
    rules:
      # Programs print.
      - path: ^(cmd|examples|test)/
        linters: [forbidigo]
      # A test that cannot close something fails elsewhere; its helpers take what they may
      # need, and it may look at the very error that it caused.
      - path: _test\.go$
        linters: [errcheck, errorlint, unparam]
      # The SDK prefers Grafana's second format of dashboards. Older releases of Grafana read only the first.
      - path: ^test/dashboard/
        linters: [staticcheck]
        text: "SA1019.*dashboardv2"
      # A receive waits; that its value is not wanted is plain to see.
      - linters: [errcheck]
        source: '^\s*<-'
      # The driver of the interoperability tests has nothing to lose.
      - path: ^(test|internal/tools/nodes)/
        linters: [errcheck]
        source: "Close|Fprint|Remove"

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
