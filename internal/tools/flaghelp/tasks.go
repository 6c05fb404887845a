package flaghelp

import (
	"fmt"
	"strings"
)

// Task is a heading in a program's help.
type Task struct {
	Title    string
	Commands string // their names, separated by spaces
}

// ByTask extends cobra's usage template. The root command's help then begins with its examples, lists its commands by task, and
// ends with the epilogue. A command that no task names is listed last. The help of other commands stays as it is.
func ByTask(usage string, tasks []Task, epilogue string) string {
	const row = "\n  {{rpad .Name .NamePadding}} {{.Short}}"
	var grouped, unnamed string
	for _, task := range tasks {
		grouped += "\n\n" + task.Title + ":"
		for name := range strings.FieldsSeq(task.Commands) {
			grouped += fmt.Sprintf("{{range .Commands}}{{if eq .Name %q}}%s{{end}}{{end}}", name, row)
			unnamed += fmt.Sprintf(" (ne .Name %q)", name)
		}
	}
	return `{{if .HasParent}}` + usage + `{{else}}Examples:
{{.Example}}

Usage:
  {{.UseLine}}
  {{.Name}} COMMAND [--help]

Available Commands, by task:` + grouped +
		`{{range .Commands}}{{if and .IsAvailableCommand` + unnamed + `}}

Other commands:` + row + `{{end}}{{end}}

Flags:
{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}

Notes:` + epilogue + `{{end}}`
}
