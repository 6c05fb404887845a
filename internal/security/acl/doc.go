// Package acl authorizes requests by ACLs, as the StandardAuthorizer of Apache Kafka 4.4 does.
//
//  1. A super user may do everything, and so may the members of a group among the super users.
//  2. The bindings of a resource are those with its name, with a prefix of it, and with "*". If it has none, for any
//     principal, Config.AllowIfNoACL decides.
//  3. A binding matches a subject if it names the principal, one of its groups or "User:*", and the address, a network
//     that contains it, or "*".
//  4. At least one matching binding must allow the operation, and none may deny it.
//  5. Allowing Read, Write, Delete or Alter also allows Describe, and AlterConfigs allows DescribeConfigs. A denial
//     implies nothing.
//
// Groups are an addition: in Kafka, "Group:payments" matches nobody.
//
// These rules also hold in three cases where Kafka 4.4 breaks them: it overlooks the bindings of "*" for a name such
// as "*a", never returns for "!a" if "!b" has a binding, and throws for a user who is called "*".
//
// The package is pure: its values are immutable, and any goroutine may use them. The suite "authorizer" of
// test/interop/decisions compares its decisions with those of Kafka's own classes.
package acl
