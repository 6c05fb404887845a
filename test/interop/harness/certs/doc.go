// Package certs creates keys, certificates and Java key stores with openssl and keytool, as an operator would.
package certs
