package tier

import (
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// timeMark precedes the time of the upload, in milliseconds, at the end of a data object's key. A manifest has no field
// for that time, and releases that do not know it take it for part of the key's random part.
const timeMark = "t"

// withUploadTime adds the present time to the key of a data object.
func withUploadTime(key string) string {
	return strings.TrimSuffix(key, "."+kindData) + timeMark + strconv.FormatInt(max(time.Now().UnixMilli(), 0), 10) + "." + kindData
}

// Uploaded returns when the object was uploaded, or 0 if its key does not say.
func (o Object) Uploaded() model.Timestamp {
	stem := strings.TrimSuffix(o.Key, "."+kindData)
	ms, err := strconv.ParseInt(stem[strings.LastIndex(stem, timeMark)+1:], 10, 64)
	if err != nil {
		return 0
	}
	return model.Timestamp(ms)
}
