package api

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAResponseWithALongMessageIsSent(t *testing.T) {
	longest := strings.Repeat("g", stringBytesMax)
	message := "No group " + strings.Repeat("ä", stringBytesMax/2) + ": create it."
	groups := []kmsg.ConsumerGroupDescribeResponseGroup{{Group: longest}, {Group: "g", ErrorMessage: &message}}
	req := &server.Request{Key: kmsg.ConsumerGroupDescribe.Int16(), CorrelationID: 7}
	frame := appendResponse([]byte("earlier"), req, &kmsg.ConsumerGroupDescribeResponse{Groups: groups})

	body, ok := bytes.CutPrefix(frame, []byte("earlier\x00\x00\x00\x07\x00"))
	if !ok {
		t.Fatalf("the response begins with %.20q", frame)
	}
	var got kmsg.ConsumerGroupDescribeResponse
	require.NoError(t, got.ReadFrom(body))
	short := *got.Groups[1].ErrorMessage
	if !strings.HasPrefix(short, "No group ää") || !strings.HasSuffix(short, "ää: create it.") || !utf8.ValidString(short) {
		t.Errorf("the message is %q", short)
	}
	if got.Groups[0].Group != longest || got.Groups[1].Group != "g" {
		t.Error("a string that fits has changed")
	}
	if len(*groups[1].ErrorMessage) <= stringBytesMax {
		t.Error("the handler's memory has changed")
	}
}

// The response to ShareFetch is encoded by hand.
func TestALongErrorOfASharePartitionIsEncoded(t *testing.T) {
	var e fetchEncoder
	e.shareError(wire.Errorf(kerr.InvalidRequest, "No group %s: create it.", strings.Repeat("g", stringBytesMax)))
	if !bytes.HasSuffix(e.dst, []byte("g: create it.")) {
		t.Errorf("encoded is %q", e.dst)
	}
}
