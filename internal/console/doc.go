// Package console serves the web console on the admin listener: the files that are built from
// web/, and the JSON of the areas, which are the packages below it. It is a client of the cluster
// with the rights of the person who has logged in. ADR 29 says who is let in, and why.
//
// Every request to an area passes the same steps:
//
//  1. It comes from the console's own page (guard.go).
//  2. The console is open to this browser (guard.go).
//  3. It has a session, or the cluster has no security (api.go).
//  4. It changes nothing, or changes are allowed (api.go).
//
// The console has no goroutine, timer or connection until somebody opens it. Close ends them all.
package console
