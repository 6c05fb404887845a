// Package nodetest has the tests of what a node answers to clients: the APIs for records, groups and transactions, settings,
// logins, rights and quotas, the registry, HTTP and the console's routes, and the first start after an adoption. They need whole
// nodes. It has no code.
//
// They are not in the packages that they test, which also have internal tests: Go would compile everything between such
// a package and the broker once more for each of them.
package nodetest
