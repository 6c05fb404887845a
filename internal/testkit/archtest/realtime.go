package archtest

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// realTime visits, parents first, the syntax in one directory's test files that may run outside a synctest bubble. It starts
// at the exported functions (tests, benchmarks and so on) and the package variables, and follows every name to the functions,
// types and methods that have it. It has no type information, so an ambiguous name leads to all candidates.
//
// It skips what runs in virtual time:
//   - the function argument, as a whole, of synctest.Test, virtual.Test or virtual.Run, or of a helper that uses that
//     argument only in a bubble;
//   - a block with the statement synctest.Wait(), which panics outside a bubble.
func realTime(files []GoFile, visit func(ast.Node)) {
	r := reachability{
		names: map[string]bool{}, members: map[string]bool{}, testTypes: map[string]bool{},
		bubbles: map[string]int{"synctest.Test": 1, "virtual.Test": 1, "virtual.Run": 2},
	}
	var pending []ast.Node
	for _, f := range files {
		if f.Test {
			pending = append(pending, declarations(f.Syntax)...)
		} else {
			r.addInterfaceMethods(f.Syntax)
		}
	}
	for _, d := range pending {
		if declared, ok := d.(*ast.TypeSpec); ok {
			r.testTypes[declared.Name.Name] = true
		}
	}
	r.findWrappers(pending)
	for i := slices.IndexFunc(pending, r.reached); i >= 0; i = slices.IndexFunc(pending, r.reached) {
		r.follow(pending[i], visit)
		pending = slices.Delete(pending, i, i+1)
	}
}

// reachability is what is known so far about the real-time code of one directory.
type reachability struct {
	names     map[string]bool // the unqualified identifiers in it
	members   map[string]bool // the fields and methods that it selects, or may call through an interface
	testTypes map[string]bool // the types that test files declare; they have values only where code names them
	bubbles   map[string]int  // by function, the index of the argument that runs in a bubble
}

// declarations returns a file's functions, and each specification of its other declarations.
func declarations(file *ast.File) []ast.Node {
	var all []ast.Node
	for _, d := range file.Decls {
		group, ok := d.(*ast.GenDecl)
		if !ok {
			all = append(all, d)
			continue
		}
		for _, spec := range group.Specs {
			all = append(all, spec)
		}
	}
	return all
}

// addInterfaceMethods records the methods through which the code under test may call a test's fake.
func (r reachability) addInterfaceMethods(file *ast.File) {
	for n := range ast.Preorder(file) {
		if declared, ok := n.(*ast.InterfaceType); ok {
			for _, method := range declared.Methods.List {
				for _, name := range method.Names {
					r.members[name.Name] = true
				}
			}
		}
	}
}

// findWrappers adds the helpers that use a function parameter only in a bubble. It repeats, since wrappers call wrappers.
func (r reachability) findWrappers(declared []ast.Node) {
	for known := 0; known < len(r.bubbles); {
		known = len(r.bubbles)
		for _, d := range declared {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil && f.Body != nil {
				r.addIfWrapper(f)
			}
		}
	}
}

func (r reachability) addIfWrapper(f *ast.FuncDecl) {
	index := 0
	for _, parameter := range f.Type.Params.List {
		_, isFunction := parameter.Type.(*ast.FuncType)
		for _, name := range parameter.Names {
			if isFunction && r.usesOnlyInBubbles(f.Body, name.Name) {
				r.bubbles[f.Name.Name] = index
			}
			index++
		}
	}
}

func (r reachability) usesOnlyInBubbles(body ast.Node, name string) bool {
	isUse := func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		return ok && id.Name == name
	}
	usedOutside := false
	r.outsideBubbles(body, func(n ast.Node) { usedOutside = usedOutside || isUse(n) })
	return !usedOutside && slices.ContainsFunc(slices.Collect(ast.Preorder(body)), isUse)
}

// reached reports whether real-time code may use a declaration. Any package may call an exported method of a reached type.
func (r reachability) reached(declaration ast.Node) bool {
	switch d := declaration.(type) {
	case *ast.TypeSpec:
		return d.Name.IsExported() || r.names[d.Name.Name]
	case *ast.FuncDecl:
		if d.Recv == nil {
			return d.Name.IsExported() || r.names[d.Name.Name]
		}
		receiver := receiverName(d)
		hasValues := r.names[receiver] || !r.testTypes[receiver]
		called := d.Name.IsExported() || r.members[d.Name.Name]
		return hasValues && called
	default:
		return true
	}
}

// receiverName returns the name of a method's type, without * and type parameters.
func receiverName(method *ast.FuncDecl) string {
	name, _, _ := strings.Cut(types.ExprString(method.Recv.List[0].Type), "[")
	return strings.TrimPrefix(name, "*")
}

// follow visits the real-time code of a declaration, and records the names in it.
func (r reachability) follow(declaration ast.Node, visit func(ast.Node)) {
	unrelated := map[ast.Expr]bool{} // identifiers that cannot refer to a function or type
	r.outsideBubbles(declaration, func(n ast.Node) {
		visit(n)
		switch n := n.(type) {
		case *ast.SelectorExpr:
			unrelated[n.Sel] = true
			r.members[n.Sel.Name] = true
		case *ast.KeyValueExpr:
			unrelated[n.Key] = true
		case *ast.FuncDecl:
			unrelated[n.Name] = true
		case *ast.Ident:
			isValue := n.Obj != nil && n.Obj.Kind != ast.Fun && n.Obj.Kind != ast.Typ // such as a local variable
			if !unrelated[n] && !isValue {
				r.names[n.Name] = true
			}
		}
	})
}

// outsideBubbles visits the nodes below root that are not known to run in a bubble. It also skips parameter lists: they run no
// code, and a type that only they mention has no values.
func (r reachability) outsideBubbles(root ast.Node, visit func(ast.Node)) {
	skipped := map[ast.Node]bool{}
	ast.Inspect(root, func(n ast.Node) bool {
		if n == nil || skipped[n] {
			return false
		}
		switch n := n.(type) {
		case *ast.FuncType:
			skipped[n.Params] = true
		case *ast.CallExpr:
			if index, ok := r.bubbles[callee(n)]; ok && index < len(n.Args) {
				skipped[n.Args[index]] = true
			}
		case *ast.BlockStmt:
			if slices.ContainsFunc(n.List, isBubbleWait) {
				return false
			}
		}
		visit(n)
		return true
	})
}

func isBubbleWait(s ast.Stmt) bool {
	call, ok := s.(*ast.ExprStmt)
	return ok && callee(call.X) == "synctest.Wait"
}
