package vfs

import (
	"path/filepath"
	"testing"
)

func BenchmarkSizeAt(b *testing.B) {
	name := filepath.Join(b.TempDir(), "file")
	f := mustCreate(b, OS(), name)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := f.SizeAt(name); err != nil {
			b.Fatal(err)
		}
	}
}
