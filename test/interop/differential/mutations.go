package differential

import (
	"fmt"
	"math"
	"reflect"
	"strings"
)

// mutation sets one field of a request to a value that no well-behaved client sends.
type mutation struct {
	name string
	do   func()
}

// mutations returns all mutations of a request: out-of-range values for each field, and empty and duplicated arrays.
// Timeouts are left alone, because brokers would wait for them. Names begin with own, so that concurrent scenarios
// share no group or topic.
func mutations(request any, own string) []mutation {
	return appendMutations(nil, own, "", reflect.ValueOf(request).Elem())
}

func appendMutations(all []mutation, own, path string, v reflect.Value) []mutation {
	add := func(name string, value any) {
		all = append(all, mutation{path + "=" + name, func() { v.Set(reflect.ValueOf(value).Convert(v.Type())) }})
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			name := v.Type().Field(i).Name
			if name == "Version" || name == "UnknownTags" || strings.HasSuffix(name, "Millis") {
				continue
			}
			all = appendMutations(all, own, strings.TrimPrefix(path+"."+name, "."), v.Field(i))
		}
	case reflect.Pointer:
		all = append(all, mutation{path + "=null", v.SetZero})
		if !v.IsNil() {
			all = appendMutations(all, own, path, v.Elem())
		}
	case reflect.Slice:
		all = append(all, mutation{path + "=null", v.SetZero},
			mutation{path + "=empty", func() { v.Set(reflect.MakeSlice(v.Type(), 0, 0)) }})
		if v.Type().Elem().Kind() == reflect.Uint8 || v.Len() == 0 {
			break
		}
		all = append(all, mutation{path + "=twice", func() { v.Set(reflect.AppendSlice(v, v)) }})
		for i := range v.Len() {
			all = appendMutations(all, own, fmt.Sprintf("%s.%d", path, i), v.Index(i))
		}
	case reflect.String:
		add("empty", "")
		add("absent", own+"absent")
		add("bad", own+"bad/name ü")
	case reflect.Bool:
		add("not", !v.Bool())
	case reflect.Array:
		add("zero", [16]byte{})
		add("absent", [16]byte{1, 2, 3})
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		add("-1", int8(-1))
		add("-2", int8(-2))
		add("most", int64(math.MaxInt64)>>(64-v.Type().Bits()))
	default:
	}
	return all
}
