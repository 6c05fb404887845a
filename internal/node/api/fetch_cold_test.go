package api

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A response with records from the disk yields while it is sent. One from memory does not, nor does a fetch with
// extension.UnpacedFetchTag.
func TestColdFetchYields(t *testing.T) {
	f := func(fs vfs.FS, cold bool, tags ...uint32) {
		t.Helper()
		h := benchHandler(t, fs)
		newRepeatedRequest(h, produceOf(1)).ask(t)
		request := fetchOf(1 << 20)
		for _, tag := range tags {
			request.UnknownTags.Set(tag, nil)
		}
		client := newRepeatedRequest(h, request)
		client.ask(t)
		if got := len(client.request.WithInserts(client.answer)); got < 256 {
			t.Fatalf("a fetch of a record has %d bytes", got)
		}
		if gives := client.request.Yield != nil; gives != cold {
			t.Errorf("cold %t: yields %t", cold, gives)
		}
	}
	f(vfs.NewMem(), false)
	f(vfs.NewFaulty(vfs.NewMem(), func(vfs.Op) error { return nil }), true) // in which nothing is in memory
	f(vfs.NewFaulty(vfs.NewMem(), func(vfs.Op) error { return nil }), false, extension.UnpacedFetchTag)
}
