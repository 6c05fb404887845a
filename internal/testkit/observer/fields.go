package observer

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
)

// eachField visits the fields of a message and of the structures in its lists. list is the name of the innermost list, or "".
func eachField(message reflect.Value, list string, visit func(list, name string, value reflect.Value)) {
	for field, value := range message.Fields() {
		if value.Kind() != reflect.Slice || field.Type.Elem().Kind() != reflect.Struct {
			visit(list, field.Name, value)
			continue
		}
		for i := range value.Len() {
			eachField(value.Index(i), field.Name, visit)
		}
	}
}

// usesExtension reports whether a request has a tagged field of chronik's, which only its own tools send.
func usesExtension(req kmsg.Request) (uses bool) {
	eachField(reflect.ValueOf(req).Elem(), "", func(_, _ string, value reflect.Value) {
		if tags, ok := reflect.TypeAssert[kmsg.Tags](value); ok {
			tags.Each(func(tag uint32, _ []byte) {
				uses = uses || slices.ContainsFunc(extension.Table(), func(f extension.Field) bool { return f.Tag == tag })
			})
		}
	})
	return uses
}
