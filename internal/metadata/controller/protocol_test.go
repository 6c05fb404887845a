package controller

import (
	"flag"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

var update = flag.Bool("update", false, "write the files of bytes anew")

// sample fills v with fixed values, so that no field is zero.
func sample(v reflect.Value) {
	if v.Type() == reflect.TypeFor[netip.Prefix]() {
		v.Set(reflect.ValueOf(netip.MustParsePrefix("10.0.0.1/24")))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			sample(field)
		}
	case reflect.Array:
		sample(v.Index(0))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		sample(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		sample(key)
		sample(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		sample(v.Elem())
	case reflect.String:
		v.SetString("s")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(2)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(2)
	default:
		panic("do not know how to fill a " + v.Type().String())
	}
}

// sampled returns a value of zero's type, filled by sample.
func sampled(zero any) any {
	v := reflect.New(reflect.TypeOf(zero)).Elem()
	sample(v)
	return v.Interface()
}

// checkGolden compares lines with a file, or writes it.
func checkGolden(t *testing.T, file, lines, otherwise string) {
	t.Helper()
	path := filepath.Join("testdata", file)
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(lines), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	if lines != string(want) {
		t.Errorf("%s has\n%s\nand now it is\n%s\n%s", path, want, lines, otherwise)
	}
}

// The file holds every command's bytes. Those of a protocol version that has been released stay as they are.
func TestBytesOfCommands(t *testing.T) {
	commands := zeroValues(t, commandTypes)
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		body, err := EncodeCommand(sampled(commands[name]).(Command))
		require.NoError(t, err)
		fmt.Fprintf(&b, "%s\n", body)
	}
	checkGolden(t, fmt.Sprintf("commands-%d.golden", model.NewestProtocol), b.String(),
		"A node that speaks that version refuses what it does not know: a new command or field needs a new version.")
}

// Results are encoded the same in every protocol version.
func TestBytesOfResults(t *testing.T) {
	results := zeroValues(t, resultTypes)
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(results)) {
		body, err := EncodeResult(sampled(results[name]), nil)
		require.NoError(t, err)
		fmt.Fprintf(&b, "%s\n", body)
	}
	checkGolden(t, "results.golden", b.String(),
		"A node refuses a field that it does not know: one that is added to a result has the tag omitzero, "+
			"and is set only where the command has a field that came with it.")
}
