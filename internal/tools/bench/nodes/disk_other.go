//go:build !linux

package nodes

import "errors"

func deviceNumber(string) (string, error) {
	return "", errors.New("block devices are counted on Linux only")
}
