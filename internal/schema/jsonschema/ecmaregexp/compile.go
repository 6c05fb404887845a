// Package ecmaregexp matches ECMAScript's regular expressions within a budget of steps.
//
// The library regexp2 parses an expression, and has the classes of characters. Its own matcher can only be
// limited by a clock that a goroutine advances, so this package runs the library's tree, and counts the steps (ADR 7).
package ecmaregexp

import (
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/dlclark/regexp2/v2/syntax"
)

// Regexp is a compiled expression. It may be used concurrently.
type Regexp struct {
	program []instruction
	start   int32
	// registers is the number of variables of a match: the counts of loops, and the places of groups.
	registers int32
	// wideSteps is the price of looking a character beyond ASCII up in a class.
	wideSteps int
	size      int
}

type operation int8

const (
	accept     operation = iota
	characters           // takes min to max characters of a class
	assert               // tests the place, as ^ and \b do
	either               // goes to inner, and if that fails to next
	group                // runs inner up to its accept, and never goes back into it
	enterLoop            // sets the count in register to 0
	loop                 // chooses between inner and next by that count
	repeat               // ends an iteration, which began at the place in register+1
	mark                 // sets register to the place
	capture              // sets register and register+1 to the ends of a group that began at the place in register+2
	forget               // empties such a group
	reference            // takes the text of such a group again
)

type instruction struct {
	op                    operation
	next, inner, register int32
	node                  *syntax.RegexNode
	min, max              int
	lazy, atomic          bool
	// backward is set within a lookbehind.
	backward bool
	// ascii has a bit for each such character of the class.
	ascii [2]uint64
}

// Compile reads an expression as ECMAScript does with the flag u, or else without it. One that only has a meaning in Go's
// syntax, such as \p{Greek} or [[:alpha:]], is read in that.
func Compile(text string) (*Regexp, error) {
	root, err := parse(text)
	if err != nil {
		return nil, err
	}
	c := compiler{groups: map[int]int32{},
		wideSteps: 2 + 2*strings.Count(strings.ToLower(text), `\p`)}
	c.findReferences(root)
	c.start = c.compile(root, c.add(instruction{op: accept}))
	if c.err != nil {
		return nil, c.err
	}
	return &c.Regexp, nil
}

type compiler struct {
	Regexp
	// groups has the first register of each group that a backreference names. The others need not be captured.
	groups map[int]int32
	err    error
}

func (c *compiler) findReferences(n *syntax.RegexNode) {
	if _, known := c.groups[n.M]; n.T == syntax.NtRef && !known {
		c.groups[n.M] = c.reserve(3)
	}
	for _, child := range n.Children {
		c.findReferences(child)
	}
}

func (c *compiler) reserve(registers int32) int32 {
	c.registers += registers
	return c.registers - registers
}

func (c *compiler) add(in instruction) int32 {
	c.program = append(c.program, in)
	return int32(len(c.program) - 1)
}

// compile adds the instructions of a node, after which a match goes on at next. It returns the first.
func (c *compiler) compile(n *syntax.RegexNode, next int32) int32 {
	c.size++
	if isBarrier(n) {
		return next
	}
	in := instruction{node: n, next: next, min: n.M, max: n.N, backward: n.Options&syntax.RightToLeft != 0}
	switch n.T {
	case syntax.NtEmpty:
		return next
	case syntax.NtConcatenate, syntax.NtGroup:
		for _, child := range slices.Backward(n.Children) {
			next = c.compile(child, next)
		}
		return next
	case syntax.NtAlternate:
		rest := c.compile(n.Children[len(n.Children)-1], next)
		for _, child := range slices.Backward(n.Children[:len(n.Children)-1]) {
			rest = c.add(instruction{op: either, inner: c.compile(child, next), next: rest})
		}
		return rest
	case syntax.NtMulti:
		text := slices.Clone(n.Str)
		if !in.backward {
			slices.Reverse(text)
		}
		for _, r := range text {
			next = c.compile(&syntax.RegexNode{T: syntax.NtOne, Ch: r, Options: n.Options}, next)
		}
		return next
	case syntax.NtOne, syntax.NtNotone, syntax.NtSet:
		in.op, in.min, in.max = characters, 1, 1
	case syntax.NtOneloop, syntax.NtNotoneloop, syntax.NtSetloop:
		in.op = characters
	case syntax.NtOnelazy, syntax.NtNotonelazy, syntax.NtSetlazy:
		in.op, in.lazy = characters, true
	case syntax.NtOneloopatomic, syntax.NtNotoneloopatomic, syntax.NtSetloopatomic:
		in.op, in.atomic = characters, true
	case syntax.NtLoop, syntax.NtLazyloop, syntax.NtNestedloop:
		return c.compileLoop(in)
	case syntax.NtPosLook, syntax.NtNegLook, syntax.NtAtomic:
		in.op, in.inner = group, c.compile(n.Children[0], c.add(instruction{op: accept}))
	case syntax.NtCapture, syntax.NtResetCapture, syntax.NtRef:
		return c.compileCapture(in)
	case syntax.NtNothing, syntax.NtBeginning, syntax.NtEnd, syntax.NtEndZ, syntax.NtBol, syntax.NtEol,
		syntax.NtECMABoundary, syntax.NtNonECMABoundary, syntax.NtASCIIBoundary, syntax.NtNonASCIIBoundary:
		in.op = assert
	default:
		c.err = errUnsupported
	}
	for r := rune(0); in.op == characters && r < utf8.RuneSelf; r++ {
		if in.has(r) {
			in.ascii[r/64] |= 1 << (r % 64)
		}
	}
	return c.add(in)
}

func (c *compiler) compileLoop(in instruction) int32 {
	body := in.node.Children[0]
	in.op, in.register = loop, c.reserve(2)
	in.lazy = in.node.T == syntax.NtLazyloop ||
		in.node.T == syntax.NtNestedloop && (body.T == syntax.NtOnelazy || body.T == syntax.NtNotonelazy || body.T == syntax.NtSetlazy)
	head := c.add(in)
	in.op, in.next = repeat, head
	first := c.compile(body, c.add(in))
	if body.ComputeMinLength() == 0 {
		first = c.add(instruction{op: mark, register: in.register + 1, next: first})
	}
	c.program[head].inner = first
	return c.add(instruction{op: enterLoop, register: in.register, next: head})
}

// compileCapture compiles a capturing group, or a node that names one.
func (c *compiler) compileCapture(in instruction) int32 {
	n := in.node
	register, used := c.groups[n.M]
	in.register = register
	switch {
	case n.T == syntax.NtRef:
		in.op = reference
	case n.T == syntax.NtResetCapture && used:
		in.op = forget
	case n.T == syntax.NtResetCapture:
		return in.next
	case n.N != -1: // a balancing group of .NET
		c.err = errUnsupported
	case used:
		in.op = capture
		return c.add(instruction{op: mark, register: register + 2, next: c.compile(n.Children[0], c.add(in))})
	default:
		return c.compile(n.Children[0], in.next)
	}
	return c.add(in)
}

// has reports whether a character is in the class of the instruction.
func (in *instruction) has(r rune) bool {
	if in.node.Set != nil {
		return in.node.Set.Contains(r)
	}
	return (r == in.node.Ch) != in.node.IsNotoneFamily()
}

// Size returns the number of the expression's parts, each of which takes about 250 bytes.
func (re *Regexp) Size() int { return re.size }

// Example returns a short text that is likely to match. It takes no account of lookarounds and backreferences.
func (re *Regexp) Example() []byte {
	const instructionsMax, exampleBytesMax = 256, 256
	var text []byte
	in := &re.program[re.start]
	for i := 0; i < instructionsMax && in.op != accept; i++ {
		next := in.next
		switch {
		case in.op == characters:
			text = append(text, strings.Repeat(string(in.example()), min(in.min, max(exampleBytesMax-len(text), 0)))...)
		case in.op == either, in.op == loop && in.min > 0:
			next = in.inner
		case in.op == repeat:
			next = re.program[next].next
		}
		in = &re.program[next]
	}
	return text
}

// example returns a character of the class, or one that may not be if the class has none in ASCII.
func (in *instruction) example() rune {
	switch {
	case in.ascii[1] != 0:
		return rune(64 + bits.TrailingZeros64(in.ascii[1]))
	case in.ascii[0] != 0:
		return rune(bits.TrailingZeros64(in.ascii[0]))
	default:
		return in.node.Ch
	}
}

// anchored reports whether it is evident that a match begins where the string does.
func (re *Regexp) anchored() bool {
	first := &re.program[re.start]
	return first.op == assert && first.node.T == syntax.NtBeginning
}
