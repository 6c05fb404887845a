package tier

import "github.com/chronik/chronik/internal/platform/objstore"

// Copies is a store that reads from whichever of several stores has an object.
type Copies interface {
	Copies() []objstore.Store
}

// FromAnyCopy calls read with a store, and then with each of its Copies if isDamaged says so of the error. Only the reader
// can verify the bytes, so a damaged copy would otherwise hide an intact one. If all fail, it returns the first error.
func FromAnyCopy(store objstore.Store, isDamaged func(error) bool, read func(objstore.Store) error) error {
	err := read(store)
	if several, ok := store.(Copies); ok && isDamaged(err) {
		for _, one := range several.Copies() {
			if read(one) == nil {
				return nil
			}
		}
	}
	return err
}

func (b *Bucket) fromAnyCopy(key string, read func(objstore.Store) error) error {
	return FromAnyCopy(b.routeOf(key), func(err error) bool { return ProblemOf(err) != "" }, func(store objstore.Store) error {
		return read(b.withPatience(store))
	})
}
