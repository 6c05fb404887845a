package properties

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// TestPropertiesAreReadAsJavaReadsThem: java.util.Properties gives the same of each text.
func TestPropertiesAreReadAsJavaReadsThem(t *testing.T) {
	f := func(text string, want ...Property) {
		t.Helper()
		got, err := Parse([]byte(text))
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %+v, %v; want %+v", text, got, err, want)
		}
	}
	f("")
	f("# a=1\n ! b=2\n\n \t\n")
	f("a=1\nb = 2\nc:3\nd 4\ne\n=6", Property{"a", "1", 1}, Property{"b", "2", 2}, Property{"c", "3", 3},
		Property{"d", "4", 4}, Property{"e", "", 5})
	f("a==1\nb : = 2 ", Property{"a", "=1", 1}, Property{"b", "= 2 ", 2})
	f("log.dirs=disk1,\\\r\n  disk2\r\nnode.id=1\r\n", Property{"log.dirs", "disk1,disk2", 1}, Property{"node.id", "1", 3})
	f("a=1\rb=2", Property{"a", "1", 1}, Property{"b", "2", 2})
	f("lo\\\n  ng=\\\n\nb=2", Property{"long", "", 1}, Property{"b", "2", 4})
	f("# not continued \\\na=1\\", Property{"a", "1", 2})
	f("a=1\\\\\nb=2", Property{"a", `1\`, 1}, Property{"b", "2", 2})
	f("\\\n# nothing goes on here\na=1", Property{"a", "1", 3})
	f(`a\=b\ c=\t\n\r\f\q\:`, Property{"a=b c", "\t\n\r\fq:", 1})
	f(`a=\u00e9\u0041\ud83d\ude00x`, Property{"a", "éA😀x", 1})
	f("# 5 \x80\na=\xe9\\u0080", Property{"a", "é\u0080", 2}) // Latin-1, with Windows-1252 only in a comment
	f("\ufeffa=1\n\ufeffb=2", Property{"a", "1", 1}, Property{"b", "2", 2})
	f("dir=${b}/x", Property{"dir", "${b}/x", 1})
}

// TestFilesOfOtherEncodingsAreRead: as editors and PowerShell write them.
func TestFilesOfOtherEncodingsAreRead(t *testing.T) {
	const text = "# für alle\r\nlog.dirs=/données\r\n"
	want := []Property{{"log.dirs", "/données", 2}}
	units := utf16.Encode([]rune(text))
	little, big := make([]byte, 0, 2*len(units)), make([]byte, 0, 2*len(units))
	for _, u := range units {
		little, big = binary.LittleEndian.AppendUint16(little, u), binary.BigEndian.AppendUint16(big, u)
	}
	latin1 := make([]byte, 0, len(text))
	for _, r := range text {
		latin1 = append(latin1, byte(r))
	}
	for name, raw := range map[string][]byte{
		"UTF-8": []byte(text), "UTF-8 with a mark": []byte("\ufeff" + text), "Latin-1": latin1,
		"UTF-16 with a mark, little endian": append([]byte("\xff\xfe"), little...),
		"UTF-16 with a mark, big endian":    append([]byte("\xfe\xff"), big...),
	} {
		if got, err := Parse(raw); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestOtherFilesAreRefusedWithTheReason(t *testing.T) {
	for text, want := range map[string]string{
		"a=1\nlog.dirs=C:\\users\\kafka": `line 2: \u... is no character: four hexadecimal digits follow \u; write \\ for a backslash`,
		"a=1\nlog.dirs=Zo\xeb\x80":       "line 2: holds a control code",
		"a=\\u00":                        `line 1: \u... is no character: `,
		"\x7fELF\x00\x01\x00\x00":        "line 1 holds zero bytes",
		"a\x00=\x001\x00":                "line 1 holds zero bytes",
		"\ufeffa=1\nb=\xe9":              "line 2 is not UTF-8",
		`a=\ud83dx`:                      `line 1: \u... is half of a UTF-16 character`,
	} {
		if got, err := Parse([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %+v, %v; want %s", text, got, err, want)
		}
	}
}

func FuzzReadProperties(f *testing.F) {
	f.Add([]byte("a\\\r\n  b : c\r\n! x\n\\u0041=${b}\n=\n\\"))
	f.Add([]byte("\xff\xfea\x00=\x00"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		all, err := Parse(raw)
		if err != nil {
			return
		}
		for i, p := range all {
			if p.Name == "" || p.Line < 1 || i > 0 && p.Line <= all[i-1].Line {
				t.Errorf("%+v after %+v", p, all[max(i-1, 0)])
			}
		}
	})
}
