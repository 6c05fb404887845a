package rights

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/loss"
)

// having returns holdings in which ann has a version of her password. "." stands for no user, and "?" for a side that does not answer.
func having(password string) (h loss.Holdings) {
	switch password {
	case "?":
		return loss.Mirror.Unknown("down")
	case ".":
	case untold:
		h.Add(loss.KindUser, "ann", "")
	default:
		h.Add(loss.KindUser, "ann", "")
		h.Add(loss.KindPassword, "ann", password)
	}
	return h
}

func TestOnlyWhatBothSidesHaveHadCountsAsRevoked(t *testing.T) {
	const removed, changed, lacking = "it was removed", "its password", "the other side"
	// Each look has the side in use, and then the other side. "|" is a reversal, and "+" a grant that the other side gets after a promotion.
	for looks, want := range map[string]string{
		"ab":             "",
		".b":             "",
		".b .b":          "",
		"ab .b":          removed,
		"ab .b ?b":       removed,
		"ab .b ..":       "",
		"ab .b .. .b":    "",
		"ab ?b":          "",
		"ab ?b .b":       removed,
		"ab a.":          lacking,
		"ab | .a":        removed,
		"ab a. | .a":     removed,
		"ab | ba":        "",
		"ab | ca":        changed,
		"ab cb":          changed,
		"ab cb ?b":       changed,
		"ab cb cd":       "",
		"ab ad cd":       "",
		"ab ad cd ed":    changed,
		"-b -d":          "",
		"-b ab":          "",
		"ab .b cb":       changed,
		"ab | ca | ac":   "",
		"ab | ba | .b":   removed,
		"+ | .a":         removed,
		"+ | ba":         "",
		"+ | b.":         "",
		"+ .b":           "",
		"+ | b. | .b":    "",
		"-b | .-":        removed,
		"ab cb cc ?c cc": "",
	} {
		var notes Grants
		var got loss.Account
		for look := range strings.FieldsSeq(looks) {
			switch look {
			case "|":
				notes = notes.Reversed()
			case "+":
				notes = notes.WithOwn(having("b"))
			default:
				notes, got = notes.Review(having(look[:1]), having(look[1:]))
			}
		}
		if (len(got) == 0) != (want == "") || want != "" && (!strings.HasPrefix(got[0].Reason, want) || got[0].Expected != (want != removed)) {
			t.Errorf("%s: got %+v, want %q", looks, got, want)
		}
	}
}
