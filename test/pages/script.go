package pages

import (
	"fmt"
	"regexp"
	"strings"
)

// commands returns the commands between ```sh and ```, with continuation lines joined. A YAML block whose first line is a
// comment with a file's name becomes a command that writes this file.
func commands(page string) []string {
	page = namedFile.ReplaceAllStringFunc(page, func(block string) string {
		parts := namedFile.FindStringSubmatch(block)
		return fmt.Sprintf("```sh\nprintf %%b %s >%s\n```", quoted(strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(parts[2])), parts[1])
	})
	var found []string
	inside := false
	for line := range strings.Lines(strings.ReplaceAll(page, "\\\n", "")) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "```"):
			inside = line == "```sh"
		case inside && line != "" && !strings.HasPrefix(line, "#"):
			found = append(found, line)
		}
	}
	return found
}

var namedFile = regexp.MustCompile("(?s)```yaml\n# (\\w+\\.yaml)\n(.*?)```")

// server matches a command that runs until it is stopped.
var server = regexp.MustCompile(`^(go run \./cmd/|bin/)?chronik-server( dev| raft-cluster| -.*)?$`)

// script returns a bash script that runs commands like a user with one terminal per server.
// Other commands wait until all servers are ready. If a server exits at once, because its port
// or directory is in use, the earlier servers are stopped and it is started again.
func script(commands []string) string {
	var b strings.Builder
	b.WriteString(prelude)
	for _, c := range commands {
		switch {
		case strings.HasPrefix(c, "go test "): // takes minutes, and CI runs it anyway
		case server.MatchString(c):
			fmt.Fprintf(&b, "serve %s\n", quoted(c))
		default:
			fmt.Fprintf(&b, "client %s\n", quoted(c))
		}
	}
	b.WriteString("ready\n")
	return b.String()
}

func quoted(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

const prelude = `set -euo pipefail
ip link set lo up
commands=() pids=()

start() { # INDEX
  setsid bash -c "exec ${commands[$1]}" >"server$1.log" 2>&1 &
  pids[$1]=$!
}

serve() { # COMMAND
  ready
  commands+=("$1")
  echo "server: $1"
  start $((${#commands[@]} - 1))
  sleep 0.3
}

stop() { # INDEX
  if [ -n "${pids[$1]}" ]; then
    kill -TERM -- "-${pids[$1]}" 2>/dev/null || true
    wait "${pids[$1]}" || true
    # go run ends before its program does.
    while kill -0 -- "-${pids[$1]}" 2>/dev/null; do sleep 0.05; done
    pids[$1]=
  fi
}

# ready waits until the running servers are ready. Without "all" it skips raft-cluster nodes,
# which may be waiting for peers that have not been started yet.
ready() { # [all]
  local i last=$((${#commands[@]} - 1)) again=1
  for ((i = 0; i <= last; i++)); do
    [ -n "${pids[$i]}" ] || continue
    while ! grep -q 'chronik is ready\|nodes are ready' "server$i.log"; do
      if ! kill -0 "${pids[$i]}" 2>/dev/null; then
        if [ $i != $last ] || [ $again = 0 ]; then
          echo "server exited: ${commands[$i]}"; cat "server$i.log"; exit 1
        fi
        for ((j = 0; j < last; j++)); do stop $j; done
        again=0
        start $i
      fi
      if [ "${1:-}" = "" ] && grep -q 'raft-cluster' <<<"${commands[$i]}"; then break; fi
      sleep 0.05
    done
  done
}

client() { # COMMAND
  ready all
  echo "\$ $1"
  bash -c "$1"
}
`
