package rest

// Usage is the response to GET /chronik/usage: how much a registry holds, and how much one user may hold.
type Usage struct {
	Subjects int   `json:"subjects"`
	Versions int   `json:"versions"`
	Schemas  int   `json:"schemas"`
	Bytes    int64 `json:"bytes"`
	BytesMax int64 `json:"bytesMax"`
}
