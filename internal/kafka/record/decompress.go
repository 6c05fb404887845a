package record

import "slices"

// Decompress returns data that a client has compressed as it would the records of a batch. If that is more than
// bytesMax, the error is ErrTooLarge. Data without compression is returned as it is.
func Decompress(codec Codec, data []byte, bytesMax int) ([]byte, error) {
	switch {
	case !codec.known():
		return nil, ErrUnsupportedCodec
	case codec == CodecNone && len(data) > bytesMax:
		return nil, ErrTooLarge
	case codec == CodecNone:
		return data, nil
	}
	f, err := openInflater(codec, data, Limits{DecompressedBytesMax: max(bytesMax, 1)})
	if err != nil {
		return nil, err
	}
	c := f.cursor()
	defer f.release(&c)
	whole, err := c.rest()
	return slices.Clone(whole), err
}
