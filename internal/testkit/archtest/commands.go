package archtest

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// commandFormatters are printable.Command, and the doctor's functions that only pass their format on to it.
var commandFormatters = []string{"printable.Command", "survey.Commands", "run"}

// commandStart matches where a command begins in a message: at the name of a program, or at a flag that takes others' names.
const commandStart = `(?:^|[^\w./-])(` +
	`chronik (?:-|(?:acl|apply|backup|client|cluster|doctor|export|group|log|mirror|node|plan|policy|profile|quota|restore|schema|topic|txn|user)\b)|` +
	`chronik-(?:server|bench)(?:%| -| adopt| balance| config| dev| init| quorum| recover)|kafka-[a-z-]+(?:\.sh | --| upgrade )|` +
	`(?:chmod|chown|cp|curl|kinit|mkdir|mv|rm|ssh|tar) [-%0-9]|(?:docker|helm|keytool|kubectl|openssl|podman|systemctl) |` +
	`--(?:accept|exclude-\w+|groups?|rename|set|topics|without-topic)[ =]['"]?(?:\w+:)?%)`

// PastedCommands finds messages that put text into a command other than through printable.Command: by concatenation,
// or with a verb such as %s or %q. It also finds other code that quotes for a shell.
//
// A command ends at a backtick, at the end of a line, or at the punctuation of a sentence. So put a command in backticks
// if the sentence goes on to something else that is filled in.
func PastedCommands(t *Tree) []Problem {
	start, end := regexp.MustCompile(commandStart), regexp.MustCompile("[`\n]|[,.;:)]( |$)| \\(")
	verb := regexp.MustCompile(`%(\[\d+\])?[-+#.\d]*[sqvw]`)
	var found []Problem
	for _, f := range t.Go {
		if f.Test || !anyCovers([]string{"cmd", "chroniktest", "internal"}, f.Path) || anyCovers([]string{"internal/testkit"}, f.Path) {
			continue
		}
		for _, m := range messagesOf(f) {
			if strings.Contains(m.text, `'\''`) || strings.Contains(m.text, `'"'"'`) {
				found = append(found, Problem{Path: f.Path, Line: t.line(m.at), What: "quotes for a shell: use printable.Command"})
			}
			for _, at := range start.FindAllStringSubmatchIndex(m.text, -1) {
				if command := end.Split(m.text[at[2]:], 2)[0]; verb.MatchString(command) && !m.safe {
					found = append(found, Problem{Path: f.Path, Line: t.line(m.at), What: "puts text into `" + command + "`: use printable.Command"})
					break
				}
			}
		}
	}
	return found
}

// message is a string literal or a whole concatenation.
type message struct {
	at   token.Pos
	text string // with %s for each part that is not a literal
	safe bool   // it is the constant format of one of the commandFormatters, or a constant example in a command's help
}

func messagesOf(f GoFile) (all []message) {
	// users has the function or the field that gets a text. A file that takes its formats from fields has them in a table.
	users, parts, hasFormatTable := map[ast.Node]string{}, map[ast.Node]bool{}, false
	for n := range ast.Preorder(f.Syntax) {
		switch n := n.(type) {
		case *ast.CallExpr:
			for _, arg := range n.Args {
				users[arg] = callee(n)
			}
			if slices.Contains(commandFormatters, callee(n)) && len(n.Args) > 0 {
				_, isField := n.Args[0].(*ast.SelectorExpr)
				hasFormatTable = hasFormatTable || isField
			}
		case *ast.KeyValueExpr:
			if key, ok := n.Key.(*ast.Ident); ok && key.Name == "Example" {
				users[n.Value] = key.Name
			}
		}
	}
	for n := range ast.Preorder(f.Syntax) {
		text, constant, ok := template(n)
		if sum, isSum := n.(*ast.BinaryExpr); isSum && ok {
			parts[sum.X], parts[sum.Y] = true, true
		}
		if user := users[n]; ok && !parts[n] {
			formats := slices.Contains(commandFormatters, user) || user == "" && hasFormatTable
			all = append(all, message{n.Pos(), text, constant && (formats || user == "Example")})
		}
	}
	return all
}

// template returns the text of a string literal or of a concatenation, and whether all its parts are literals.
func template(n ast.Node) (text string, constant, ok bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		if n.Kind == token.STRING {
			text, _ = strconv.Unquote(n.Value) // the file has parsed
			return text, true, true
		}
	case *ast.BinaryExpr:
		if n.Op == token.ADD {
			left, leftConstant, leftOK := template(n.X)
			right, rightConstant, rightOK := template(n.Y)
			return left + right, leftConstant && rightConstant, leftOK || rightOK
		}
	}
	return "%s", false, false
}
