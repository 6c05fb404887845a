package acl

import (
	"encoding/binary"
	"net/netip"
	"strconv"
	"strings"
)

// addressKey has room for the key of an address: its family, and a byte for each of its bits.
// The key of a network is the beginning of those of its addresses.
type addressKey [1 + 128]byte

// of writes the key of an address, without its zone. That of no address is empty.
func (k *addressKey) of(address netip.Addr) []byte {
	if !address.IsValid() {
		return nil
	}
	bits, octets := address.BitLen(), address.As16()
	k[0] = byte(bits)
	for i, octet := range octets[len(octets)-bits/8:] {
		// The product has the octet eight times, each a bit further on in its byte.
		binary.LittleEndian.PutUint64(k[1+8*i:], uint64(octet)*0x8040201008040201&0x8080808080808080)
	}
	return k[:1+bits]
}

// hostKey is what the keys of all addresses begin with that the host of a binding stands for.
func hostKey(host string) string {
	if host == wildcard {
		return ""
	}
	var key addressKey
	if network := parseNetwork(host); network.IsValid() {
		return string(key.of(network.Addr())[:1+network.Bits()])
	}
	// Kafka compares texts. It keeps a binding for "::1" or "localhost", which matches nobody.
	if address, err := netip.ParseAddr(host); err == nil && host == javaSpelling(address) {
		return string(key.of(address))
	}
	return "?" + host
}

// javaSpelling has all eight groups of an IPv6 address, without leading zeros: 0:0:0:0:0:0:0:1.
func javaSpelling(address netip.Addr) string {
	if address = address.Unmap(); address.Is4() {
		return address.String()
	}
	octets := address.As16()
	var groups [8]string
	for i := range groups {
		groups[i] = strconv.FormatUint(uint64(binary.BigEndian.Uint16(octets[2*i:])), 16)
	}
	return strings.Join(groups[:], ":")
}

// parseNetwork reads CIDR notation (KIP-1276), and returns an invalid prefix for anything else.
// Kafka takes spellings that netip.ParsePrefix refuses, such as leading zeros and brackets.
func parseNetwork(text string) netip.Prefix {
	address, length, found := strings.Cut(text, "/")
	switch {
	case !found:
		return netip.Prefix{}
	case strings.Contains(address, ":"):
		return parseNetwork6(address, length)
	default:
		return parseNetwork4(address, length)
	}
}

func parseNetwork4(address, length string) netip.Prefix {
	var octets [4]byte
	parts := strings.SplitN(address, ".", len(octets))
	bits, err := strconv.ParseUint(length, 10, 8)
	if err != nil || len(length) > 2 || len(parts) != len(octets) {
		return netip.Prefix{}
	}
	for i, part := range parts {
		octet, err := strconv.ParseUint(part, 10, 8)
		if err != nil || len(part) > 3 {
			return netip.Prefix{}
		}
		octets[i] = byte(octet)
	}
	return netip.PrefixFrom(netip.AddrFrom4(octets), int(bits))
}

func parseNetwork6(address, length string) netip.Prefix {
	if strings.HasPrefix(address, "[") && strings.HasSuffix(address, "]") {
		address = address[1 : len(address)-1]
	}
	parsed, err := netip.ParseAddr(address)
	if err != nil || parsed.Is4In6() {
		return netip.Prefix{}
	}
	bits, err := strconv.Atoi(length)
	if err != nil {
		return netip.Prefix{}
	}
	return netip.PrefixFrom(parsed, bits)
}
