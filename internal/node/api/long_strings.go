package api

import (
	"math"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stringBytesMax is the longest string of Kafka's protocol. kmsg does not encode a response with a longer one, and the
// client would wait forever. A message gets that long by quoting a string of the request.
const stringBytesMax = math.MaxInt16

// shortString leaves out the middle of a string that is too long. A message has its advice at the end.
func shortString(s string) string {
	if len(s) <= stringBytesMax {
		return s
	}
	const gap, keptBytes = "...", 1000
	return strings.ToValidUTF8(s[:keptBytes]+gap+s[len(s)-keptBytes:], "")
}

// withShortStrings returns a response with shortString applied to all its strings.
func withShortStrings(resp kmsg.Response) kmsg.Response {
	if short := shortened(reflect.ValueOf(resp)); short.IsValid() {
		return short.Interface().(kmsg.Response)
	}
	return resp
}

// shortened returns a copy of v with short strings, or the zero Value if v has no long one. v does not change, since
// responses share memory with each other and with coordinators.
func shortened(v reflect.Value) (short reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if v.Len() > stringBytesMax {
			short = reflect.ValueOf(shortString(v.String()))
		}
	case reflect.Pointer:
		if target := shortened(v.Elem()); target.IsValid() {
			short = reflect.New(target.Type())
			short.Elem().Set(target)
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() < reflect.Array { // numbers
			break
		}
		for i := range v.Len() {
			if element := shortened(v.Index(i)); element.IsValid() {
				if !short.IsValid() {
					short = reflect.AppendSlice(reflect.Zero(v.Type()), v)
				}
				short.Index(i).Set(element)
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := shortened(v.Field(i)); field.IsValid() {
				if !short.IsValid() {
					short = reflect.New(v.Type()).Elem()
					short.Set(v)
				}
				short.Field(i).Set(field)
			}
		}
	default:
	}
	return short
}
