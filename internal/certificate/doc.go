// Package certificate makes TLS configurations from certificates, keys and authorities in PEM,
// JKS or PKCS#12, and renews a listener's configuration when its files change. It also turns a
// certificate's subject into the name of Kafka's user.
//
// It knows settings by name, for its errors. Each error is one sentence that names the setting
// and says what to do. None contains a part of a key.
//
// The package starts no goroutine. Store.look is a leaf lock and is held while files are read; a
// handshake that finds it taken uses the current configuration.
package certificate
