//go:build !linux

package nodes

import "errors"

func onOwnCore(func() error) (release func() error, err error) {
	return nil, errors.New("a node with a core of its own needs Linux: choose other scenarios with --only")
}
