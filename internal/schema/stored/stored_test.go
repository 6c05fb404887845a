package stored

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/chronik/chronik/internal/schema/rest"
)

func TestRecordsKeepTheirFormat(t *testing.T) {
	for _, c := range []struct {
		entry      Entry
		key, value string
	}{
		{
			SchemaEntry(rest.Schema{Subject: ":.c:a", Version: 2, ID: 7, GUID: "g", Type: "JSON", Text: `{"a":"<"}`, Deleted: true}),
			`{"keytype":"SCHEMA","subject":":.c:a","version":2,"magic":1}`,
			`{"subject":":.c:a","version":2,"id":7,"guid":"g","schemaType":"JSON","schema":"{\"a\":\"<\"}","deleted":true}`,
		},
		{Entry{Key: Key{KindSchema, "a", 2}, Removed: true}, `{"keytype":"SCHEMA","subject":"a","version":2,"magic":1}`, ""},
		{Entry{Kind: KindConfig, Config: &Config{Level: Full}}, `{"keytype":"CONFIG","subject":null,"magic":0}`, `{"compatibilityLevel":"FULL"}`},
		{Entry{Key: Key{KindMode, "a", 0}, Mode: Importing}, `{"keytype":"MODE","subject":"a","magic":0}`, `{"subject":"a","mode":"IMPORT"}`},
		{Entry{Kind: KindHighestID, HighestID: 9, Restores: 1}, `{"keytype":"HIGHEST_ID","subject":null,"magic":0}`, `{"id":9,"restores":1}`},
		{Entry{Kind: KindFollowed, Followed: "why"}, `{"keytype":"FOLLOWED","subject":null,"magic":0}`, `{"reason":"why"}`},
	} {
		key, value := Encode(c.entry)
		if string(key) != c.key || string(value) != c.value {
			t.Errorf("got %s %s\nwant %s %s", key, value, c.key, c.value)
		}
		if back, err := Decode(key, value); err != nil || !reflect.DeepEqual(back, c.entry) {
			t.Errorf("%s is decoded as %+v, %v", key, back, err)
		}
	}
}

func TestAnotherRegistrysTopicIsFolded(t *testing.T) {
	version := func(subject string, number, id int, more string) [2]string {
		return [2]string{
			fmt.Sprintf(`{"subject":%q,"magic":1,"keytype":"SCHEMA","version":%d}`, subject, number),
			fmt.Sprintf(`{"subject":%q,"version":%d,"id":%d,"md5":"x","schema":"\"int\"","deleted":false%s}`, subject, number, id, more),
		}
	}
	deletion := func(subject string) [2]string {
		return [2]string{fmt.Sprintf(`{"keytype":"DELETE_SUBJECT","subject":%q,"magic":0}`, subject), `{"version":1}`}
	}
	var f Fold
	for _, r := range [][2]string{
		{`{"keytype":"NOOP","magic":0}`}, {`{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}`, `{}`},
		{`{"keytype":"CONFIG","subject":null,"magic":0}`, `{"compatibilityLevel":"NONE"}`},
		version("z", 1, 1, ""), version("z", 2, 2, ""), version("a", 1, 3, `,"references":[{"name":"Z","subject":"z","version":2}]`),
		version("gone", 1, 8, ""), {version("gone", 1, 8, "")[0]}, deletion("z"),
		version("cleared", 1, 4, ""), deletion("cleared"), {`{"keytype":"CLEAR_SUBJECT","subject":"cleared","magic":0}`, `{}`},
	} {
		var value []byte
		if r[1] != "" {
			value = []byte(r[1])
		}
		if err := f.Add([]byte(r[0]), value); err != nil {
			t.Fatal(err)
		}
	}
	got := ""
	for _, e := range f.Entries() {
		got += fmt.Sprintf("%s %s %d %t; ", e.Kind, e.Subject, e.Version+e.HighestID, e.Schema != nil && e.Schema.Deleted)
	}
	if want := "HIGHEST_ID  8 false; SCHEMA z 1 true; SCHEMA z 2 false; SCHEMA a 1 false; CONFIG  0 false; "; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	if f.Add([]byte("order-1"), []byte("{}")) == nil {
		t.Error("a record of another topic is taken")
	}
}

func TestAGUIDCoversReferencesMetadataAndRules(t *testing.T) {
	got, err := GUIDOf(&rest.Schema{
		Text: "text", References: []rest.Reference{{Name: "N", Subject: "s", Version: 2}},
		Metadata: json.RawMessage(`{"sensitive":["p"],"properties":{"b":"2","a":1},"tags":{"f":["Y","X"]}}`),
		RuleSet:  json.RawMessage(`{"domainRules":[{"name":"r","type":"CEL","expr":"e","disabled":true}]}`),
	})
	if want := GUID(md5.Sum([]byte("textNs\x00\x00\x00\x02\x01fXYa1b2p\x01rTRANSFORMWRITEREADCELe\x01"))); err != nil || got != want {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if back, err := ParseGUID(got.String()); err != nil || back != got {
		t.Errorf("%v is parsed as %v, %v", got, back, err)
	}
}

func TestAVersionIsFoundByConfluentsGUIDAndByThatOfRelease04(t *testing.T) {
	const confluents = "5bf54e8b-6d10-02fa-93d9-d34a7ace1244" // as its registry 8.3.1 gives it
	earlier := GUID(md5.Sum([]byte(`"int"ownerx`))).String()
	for own, other := range map[string]string{confluents: earlier, earlier: confluents} {
		got, err := GUIDsOf(&rest.Schema{GUID: own, Text: `"int"`, Metadata: json.RawMessage(`{"properties":{"owner":"x"}}`)})
		if want := fmt.Sprint([]string{own, other}); err != nil || fmt.Sprint(got) != want {
			t.Errorf("got %v, %v; want %s", got, err, want)
		}
	}
}

// Rights are checked on a subject's canonical name, so a second Canonical must not lead to another subject.
func FuzzCanonical(f *testing.F) {
	for _, subject := range []string{"a", ":.:a", ":.::.:a", ":.::.c:a", ":.c", ":.::.__GLOBAL:", ":.c::.d:a"} {
		f.Add(subject)
	}
	f.Fuzz(func(t *testing.T, subject string) {
		if once := Canonical(subject); Canonical(once) != once || Join(Split(once)) != once {
			t.Errorf("%q becomes %q, and then %q", subject, once, Canonical(once))
		}
	})
}

func FuzzDecode(f *testing.F) {
	for _, value := range []string{
		`{"guid":"g","schema":"a\"\\\nb"}`, `{"guid":"g","schema":"\t\u00e9","deleted":true}`, `{,"schema":"a"}`,
		`{"metadata":{"a":"b","schema":"c"},"schema":"d"}`, `{"metadata":{"a":"b","schema":"c"}`, `{"guid":"g","schema":"\`,
	} {
		f.Add([]byte(value))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		var want rest.Schema
		wantErr := json.Unmarshal(value, &want)
		want.Subject, want.Version = "a", 1
		got, err := Decode([]byte(`{"keytype":"SCHEMA","subject":"a","version":1}`), append([]byte{}, value...))
		if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(*got.Schema, want) {
			t.Errorf("got %+v, %v; want %+v, %v", got.Schema, err, want, wantErr)
		}
	})
}
