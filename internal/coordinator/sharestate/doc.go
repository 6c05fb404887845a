// Package sharestate keeps how far share groups have got (KIP-932).
package sharestate
