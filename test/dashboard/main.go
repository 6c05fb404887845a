// Command dashboard writes monitoring/dashboard.json, chronik's dashboard for Grafana, with Grafana's Foundation SDK.
// It is in this module so that the product does not require the SDK. The interop suite "monitoring" checks the values
// of every panel.
package main

import (
	"fmt"
	"os"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: dashboard FILE")
		os.Exit(2)
	}
	text, err := generate()
	if err == nil {
		err = os.WriteFile(os.Args[1], text, 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "dashboard:", err)
		os.Exit(1)
	}
}
