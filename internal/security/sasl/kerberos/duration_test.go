package kerberos

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
)

func TestClockSkewHasAllFormsOfADuration(t *testing.T) {
	const day = 24 * time.Hour
	dir := t.TempDir()
	for text, want := range map[string]time.Duration{
		"300": 5 * time.Minute, "0:05:00": 5 * time.Minute, "0:05": 5 * time.Minute, "36:00": 36 * time.Hour,
		"1-02:03:04": day + 2*time.Hour + 3*time.Minute + 4*time.Second, "5m": 5 * time.Minute, "2d": 2 * day,
		"1h 30m": 90 * time.Minute, "1d 0h 0m 5s": day + 5*time.Second, `"1m 1s"`: 61 * time.Second, "1m 1s # why": 61 * time.Second,
		"60 seconds": time.Minute, "1.5m": 90 * time.Second,
		"0": 0, "-5": 0, "0:00": 0, "soon": 0, "1:2:3:4": 0, "24856d": 0, "99999999999999999999999d": 0,
	} {
		got, err := ReadConf(certtest.Write(t, dir, "krb5.conf", "[libdefaults]\nclockskew = "+text))
		if want == 0 {
			says(t, err, "is no positive duration")
		} else if got.ClockSkew != want {
			t.Errorf("%s is %v: %v", text, got.ClockSkew, err)
		}
	}
}
