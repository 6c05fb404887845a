package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
	"unicode"
)

// manual is the man page of one command.
type manual struct {
	words   []string // chronik topic create
	summary string
	help    string
	related []string // names of the pages under SEE ALSO
}

func (m *manual) name() string { return strings.Join(m.words, "-") }

// makeManuals generates shell completions and man pages by running the programs. The pages
// therefore match --help, and the programs need no library for man pages.
func (r *release) makeManuals() ([]file, error) {
	dir, err := r.compile(platform{runtime.GOOS, runtime.GOARCH})
	if err != nil {
		return nil, err
	}
	var files []file
	queue := []manual{
		{words: []string{"chronik"}, summary: "command line for chronik and Kafka clusters"},
		{words: []string{"chronik-server"}, summary: summary},
	}
	for _, m := range queue {
		for _, c := range [...]struct{ shell, name string }{
			{"bash", "bash-completion/completions/%s"}, {"zsh", "zsh/site-functions/_%s"},
			{"fish", "fish/vendor_completions.d/%s.fish"}, {"powershell", "chronik/%s.ps1"},
		} {
			script, err := runClean(dir, m.name(), "completion", c.shell)
			if err != nil {
				return nil, err
			}
			files = append(files, plain(fmt.Sprintf(c.name, m.name()), []byte(script)))
		}
	}
	for len(queue) > 0 {
		m := queue[0]
		children, err := m.fill(dir)
		if err != nil {
			return nil, err
		}
		queue = append(queue[1:], children...)
		page, err := gzipOf(m.roff(r.version, r.time), r.time)
		if err != nil {
			return nil, err
		}
		files = append(files, plain("man/man1/"+m.name()+".1.gz", page))
	}
	return files, nil
}

// runClean runs a program without the builder's environment, which could show in defaults of flags.
func runClean(dir, program string, args ...string) (string, error) {
	return output(dir, nil, append([]string{"env", "-i", filepath.Join(dir, program)}, args...)...)
}

// fill reads the command's help, and returns its subcommands.
func (m *manual) fill(dir string) (children []manual, err error) {
	if m.help, err = runClean(dir, m.words[0], slices.Concat(m.words[1:], []string{"--help"})...); err != nil {
		return nil, err
	}
	// Completing "help" offers only subcommands, and so never contacts a cluster.
	offered, err := runClean(dir, m.words[0], slices.Concat([]string{"__complete", "help"}, m.words[1:], []string{""})...)
	for line := range strings.SplitSeq(offered, "\n") {
		if word, short, ok := strings.Cut(line, "\t"); ok && word != "help" && word != "completion" {
			child := manual{words: slices.Concat(m.words, []string{word}), summary: short, related: []string{m.name()}}
			children, m.related = append(children, child), append(m.related, child.name())
		}
	}
	return children, err
}

var helpHeading = regexp.MustCompile(`^[A-Z][A-Za-z, ]*:$`)

// roff renders the man page. Each heading from "Usage:" or "Examples:" on becomes a section, and lines keep their layout.
func (m *manual) roff(version string, at time.Time) []byte {
	page := fmt.Appendf(nil, ".TH %s 1 %s \"chronik %s\"\n.SH NAME\n%s \\- %s\n.SH DESCRIPTION\n.nf\n",
		strings.ToUpper(m.name()), at.Format(time.DateOnly), version, m.name(), escapeRoff(m.summary))
	described := false
	for line := range strings.SplitSeq(strings.TrimSpace(m.help), "\n") {
		described = described || line == "Usage:" || line == "Examples:"
		switch {
		case described && helpHeading.MatchString(line):
			page = fmt.Appendf(page, ".SH %s\n.nf\n", strings.ToUpper(strings.TrimSuffix(line, ":")))
		case line == "":
			page = append(page, ".PP\n"...)
		default: // \& keeps a dot at the start from being a request
			page = fmt.Appendf(page, "\\&%s\n", escapeRoff(line))
		}
	}
	return fmt.Appendf(page, ".SH SEE ALSO\n.nh\n.ad l\n.BR %s (1)\n", strings.Join(m.related, " (1),\n.BR "))
}

// escapeRoff keeps typography out of the text, so that examples can be pasted into a shell.
func escapeRoff(text string) string {
	var b []byte
	for _, c := range strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace(text) {
		if c > unicode.MaxASCII {
			b = fmt.Appendf(b, `\[u%04X]`, c)
		} else {
			b = append(b, byte(c))
		}
	}
	return string(b)
}
