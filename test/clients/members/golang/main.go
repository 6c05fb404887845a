// Command golang runs franz-go's consumers as the lines of its input say;
// test/interop/groups/members.go has the list, of which it takes consume and leave.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
)

func main() {
	leave := map[string]context.CancelFunc{}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		words := strings.Fields(in.Text())
		switch id := words[1] + " " + words[2]; words[0] {
		case "consume":
			journal, err := os.OpenFile(words[1], os.O_WRONLY|os.O_APPEND, 0)
			if err != nil {
				panic(err) // the driver's mistake
			}
			m := &member{name: words[2], journal: journal, settings: map[string]string{}}
			for _, setting := range words[3:] {
				name, value, _ := strings.Cut(setting, "=")
				m.settings[name] = value
			}
			ctx, cancel := context.WithCancel(context.Background())
			leave[id] = cancel
			go m.run(ctx)
		case "leave":
			leave[id]()
		default:
			panic(fmt.Sprintf("unknown line %q", in.Text()))
		}
	}
}
