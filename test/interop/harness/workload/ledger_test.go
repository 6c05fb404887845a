package workload

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestLedgerFindsWhatIsNotExactlyOnce(t *testing.T) {
	l := Ledger{Transactions: []Transaction{
		{Committed, []Write{{"a", 0, 1, 2}, {"b", 1, 3, 3}}},
		{Aborted, []Write{{"a", 0, 4, 5}}},
		{Unknown, []Write{{"a", 0, 6, 6}, {"b", 1, 7, 8}}},
		{Committed, []Write{{"a", 0, 9, 9}}},
	}}
	for _, c := range []struct{ name, a, b, want string }{
		{"without the unknown one", "1,2,9,0, 0,", "0, 3,0,", ""},
		{"with it", "1,2,6,9,0", "0 3,7,8,0", ""},
		{"torn", "1,2,6,9,0", "0 3,0", "b-1: 1 of 3 records; 7 (transaction 2, without an answer) is lost"},
		{"torn, the other way", "1,2,9,0", "0 3,7,8,0", "b-1: 3 records, want 1; 7"},
		{"aborted", "1,2,4,5,9,0", "0 3,0", "a-0: record 2: got 4 (transaction 1, aborted)"},
		{"twice", "1,2,2,9,0", "0 3,0", "a-0: record 2: got 2"},
		{"out of order", "1,9,2,0", "0 3,0", "a-0: record 1: got 9"},
		{"lost", "1,2,0", "0 3,0", "a-0: 2 of 3 records; 9"},
		{"of another partition", "1,2,9,0", "3,0 3,0", "b-0: 1 records, want 0; 3"},
		{"a stranger's", "1,2,9,10,0", "0 3,0", "10 (nobody's) is too much"},
	} {
		read := Contents{}
		require.NoError(t, read.Add("a", c.a))
		require.NoError(t, read.Add("b", c.b))
		err := l.Check(read)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}
