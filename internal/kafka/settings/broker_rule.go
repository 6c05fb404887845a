package settings

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// notZero allows values of at least low, except 0. why is the error for 0, and text describes the valid values.
func notZero(low int64, why, text string) rule {
	r := atLeast(low)
	r.check = func(value string) error {
		if n, err := strconv.ParseInt(value, 10, 64); err == nil && n == 0 {
			return errors.New(why)
		}
		return nil
	}
	r.checkText = text
	return r
}

func retentionTimes() rule {
	return notZero(-1, "0 would delete everything at once; write -1 to keep records for ever, or at least 1", "-1 or [1,...]")
}

func idleTimes() rule {
	return notZero(math.MinInt64, "0 would close every connection at once; write -1 to keep idle connections for ever",
		"negative or [1,...]")
}

func orMinusOne() rule {
	return notZero(-1, "0 is not a usable size; write -1 to let chronik choose, or at least 1", "-1 or [1,...]")
}

// replicasPerUser keeps twice the number below the leaders that one entry of the metadata log can take from a broker.
func replicasPerUser() rule {
	r := notZero(-1, "0 would refuse every topic; write -1 to let chronik choose", "-1 or [1,...,120000]")
	r.high, r.hasHigh = 120_000, true
	return r
}

// coldReadRates refuses rates below what every consumer gets anyway. Such a number was probably meant as megabytes.
func coldReadRates() rule {
	r := atLeast(-1)
	r.check = func(value string) error {
		if n, err := strconv.ParseInt(value, 10, 64); err == nil && n > 0 && n < 1<<20 {
			return errors.New("a fixed rate is in bytes per second, and at least 1048576; write 0 for an adaptive rate, or -1 for no limit")
		}
		return nil
	}
	r.checkText = "-1, 0 or [1048576,...]"
	return r
}

func oneDirectory() rule {
	return checked("one directory", func(value string) error {
		switch dirs := SplitList(value); {
		case len(dirs) == 0 || dirs[0] == "":
			return errors.New("name a directory")
		case len(dirs) > 1:
			return fmt.Errorf("this is the one data directory, and %d are named; list the directories of partitions in log.dirs "+
				"(--log-dirs)", len(dirs))
		}
		return nil
	})
}

func someDirectories() rule {
	return checked("directory,directory", func(value string) error {
		dirs := SplitList(value)
		for i, dir := range dirs {
			switch {
			case dir == "":
				return errors.New("a name between two commas is missing")
			case slices.ContainsFunc(dirs[:i], func(other string) bool { return filepath.Clean(other) == filepath.Clean(dir) }):
				return fmt.Errorf("%s is listed twice", dir)
			}
		}
		return nil
	})
}

func roles() rule {
	return checked("broker,controller", func(value string) error {
		for _, role := range SplitList(value) {
			if role != "broker" && role != "controller" {
				return fmt.Errorf("%q is not a role; write broker,controller or leave it out", role)
			}
		}
		return nil
	})
}

// checkKeysURL checks the URL of a JWKS. Its errors never quote the URL, which may contain a password.
func checkKeysURL(value string) error {
	switch u, err := url.Parse(value); {
	case err != nil, u.Scheme != "file" && (u.Host == "" || u.Scheme != "https" && u.Scheme != "http"):
		return errors.New("this is not a JWKS URL; write https://host/path or file:/path")
	case u.User != nil:
		return errors.New("the URL has a user or a password, and is shown to clients; leave them out")
	}
	return nil
}

func connectionOverrides() rule {
	return checked("address:limit,address:limit", func(value string) error {
		_, err := ParseConnectionOverrides(value)
		return err
	})
}

// ParseConnectionOverrides parses max.connections.per.ip.overrides into a connection limit per address. The limit
// follows the last colon, so an IPv6 address needs no brackets. Unlike Kafka it rejects host names, which may later
// resolve to other addresses.
func ParseConnectionOverrides(value string) (map[netip.Addr]int, error) {
	limits := make(map[netip.Addr]int)
	for _, item := range SplitList(value) {
		host, count, ok := strings.CutLast(item, ":")
		if !ok || host == "" {
			return nil, fmt.Errorf("%q is not of the form address:limit", item)
		}
		address, err := netip.ParseAddr(strings.Trim(host, "[]"))
		if err != nil {
			return nil, fmt.Errorf("%q is not an IP address", host)
		}
		limit, err := strconv.ParseInt(count, 10, 32)
		if err != nil || limit < 0 {
			return nil, fmt.Errorf("%q: %q is not a whole number from 0 to %d", item, count, math.MaxInt32)
		}
		limits[address.Unmap()] = int(limit)
	}
	return limits, nil
}
