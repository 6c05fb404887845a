// Package httpapi is the listener at http.addr, which applications use. It finds out who the caller is, and passes the
// request to the Schema Registry or to the gateway for records. Both check rights and quotas themselves.
//
// Every request passes the same checks:
//
//  1. No web page has sent it (guard.go).
//  2. It has a password, a token or a certificate that is valid, or needs none (logins.go).
//  3. Its body is within the limits of package body, and all that it holds within its user's share of package memory.
//
// It has no goroutines but those of package httpserver, and nothing runs while it is idle.
package httpapi
