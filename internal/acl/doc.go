// Package acl decides who may do what, as the StandardAuthorizer of Apache Kafka 4.4 does.
//
//  1. A super user may do everything.
//  2. The bindings of a resource are those with its name, with a prefix of it, and with "*".
//     Config.AllowIfNoACL decides about a resource that has none, for whomever.
//  3. A binding speaks of a subject if it names the principal or "User:*", and the address, a
//     network around it or "*".
//  4. One such binding that denies the operation outweighs all that allow it. One has to allow it.
//  5. Who is allowed to read, write, delete or alter may describe, and who is allowed to alter
//     settings may describe them. A denial implies nothing.
//
// These rules also hold in three cases where Kafka 4.4 breaks them. It overlooks the bindings of
// "*" for a name such as "*a", never answers for "!a" where "!b" has a binding, and throws for a
// user who is called "*".
//
// The package is pure: its values never change, and any goroutine may use them. The suite
// "authorizer" of test/interop compares its answers with those of Kafka's own classes.
package acl
