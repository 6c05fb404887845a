package tier

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestAKeyTellsTheTimeOfItsUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := Name{Bucket: "t1", Topic: model.TopicID{1}}
		old := Object{Key: name.newKey(randomHex(), kindData)}
		dated := Object{Key: withUploadTime(old.Key)}
		if parsed, _ := ParseKey(dated.Key); parsed != name || dated.Uploaded() != model.TimestampOf(time.Now()) || old.Uploaded() != 0 {
			t.Errorf("%s: %+v, uploaded at %d; without a time %d", dated.Key, parsed, dated.Uploaded(), old.Uploaded())
		}
	})
}
