// Package properties reads settings in Java's format, such as a server.properties. It gives the same result as
// java.util.Properties, and knows no setting. A file is in the encoding of its byte order mark, or else in UTF-8 or Latin-1.
package properties
