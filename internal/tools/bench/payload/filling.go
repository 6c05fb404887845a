package payload

import (
	"encoding/binary"
	"fmt"
	"strconv"
)

// Pattern is what values are filled with.
type Pattern string

// The patterns differ in how well they compress.
const (
	Random Pattern = "random" // incompressible
	Zeros  Pattern = "zeros"  // compresses to almost nothing
	Text   Pattern = "text"   // as Shape.Compressibility says
	JSON   Pattern = "json"   // events with fixed names and random values, cut off at the size
)

// ParsePattern reads the name of a pattern.
func ParsePattern(name string) (Pattern, error) {
	switch p := Pattern(name); p {
	case Random, Zeros, Text, JSON:
		return p, nil
	default:
		return "", fmt.Errorf("%q is no pattern: random, zeros, text or json", name)
	}
}

// Shape is what all values of a run have in common.
type Shape struct {
	Size    int // bytes of a value
	Pattern Pattern
	// Compressibility applies to Text. It is the share, from 0 to 1, of words that come from a small dictionary. The others
	// are random letters.
	Compressibility float64
}

// source is a splitmix64 generator. Filling a record costs little more than copying one from a pool, and repeats nothing
// that a codec with a large window could find.
type source uint64

func (s *source) next() uint64 {
	*s += 0x9e3779b97f4a7c15
	z := uint64(*s)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

func (s *source) fill(b []byte) {
	for ; len(b) >= 8; b = b[8:] {
		binary.LittleEndian.PutUint64(b, s.next())
	}
	if len(b) > 0 {
		var last [8]byte
		binary.LittleEndian.PutUint64(last[:], s.next())
		copy(b, last[:])
	}
}

// wordBytes is a word with the space that follows it.
const wordBytes = 8

// commonWords are what compressible text consists of: sixteen words of wordBytes.
const commonWords = "account balance benefit catalog channel cluster consume deliver " +
	"gateway journal message network payment product service storage "

// letters has 64 characters, so that six bits choose one.
const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"

// write fills b with words, of which a share are common ones.
func (s *source) write(b []byte, share float64) {
	common := uint64(share * (1 << 16))
	for len(b) > 0 {
		r := s.next()
		var word [wordBytes]byte
		if r&0xffff < common {
			at := int(r>>16) % (len(commonWords) / wordBytes) * wordBytes
			copy(word[:], commonWords[at:])
		} else {
			r >>= 16
			for i := range wordBytes - 1 {
				word[i] = letters[r>>(6*i)&63]
			}
			word[wordBytes-1] = ' '
		}
		b = b[copy(b, word[:]):]
	}
}

// writeEvents fills b with JSON objects, one on each line.
func (s *source) writeEvents(b []byte) {
	var space [160]byte
	for len(b) > 0 {
		r := s.next()
		word := int(r%uint64(len(commonWords)/wordBytes)) * wordBytes
		event := strconv.AppendUint(append(space[:0], `{"id":"`...), s.next(), 16)
		event = strconv.AppendUint(append(event, `","customer":`...), r>>44, 10)
		event = append(append(event, `,"type":"`...), commonWords[word:word+wordBytes-1]...)
		event = strconv.AppendUint(append(event, `","amount":`...), r>>8&0xffff, 10)
		event = append(event, `,"currency":"EUR","status":"confirmed"}`+"\n"...)
		b = b[copy(b, event):]
	}
}
