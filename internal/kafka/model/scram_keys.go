package model

// SCRAMKeys is a user's credential as a cluster stores it (RFC 5802). The keys allow no login by themselves, but they
// allow guessing the password offline, and posing as a broker to the user.
type SCRAMKeys struct {
	User       string `json:"user"`
	Mechanism  int8   `json:"mechanism"` // 1: SCRAM-SHA-256; 2: SCRAM-SHA-512
	Iterations int32  `json:"iterations"`
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"stored_key"`
	ServerKey  []byte `json:"server_key"`
}
