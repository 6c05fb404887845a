package broker

import (
	"fmt"
	"math"
)

// fileLimit is the process's limit of open files, sockets included, and divides it among their users:
//
//	shared    what the others leave, for clients' connections and the files that logs write to (sharedFiles)
//	reading   a cache of other segments and of indexes, closed in a shortage
//	sending   segments that responses are being sent from
//	nodes     connections of the cluster port
//	admin     connections of the admin listener
//	http      connections of http.addr, and of the Kafka clients that serve its records
//	others    the metadata, directories during an fsync, and files that are written and closed
//
// 0 means no limit.
type fileLimit int

// fileLimitOf converts the operating system's limit; a huge one counts as none.
func fileLimitOf(limit uint64) fileLimit {
	if limit > math.MaxInt32 {
		return 0
	}
	return fileLimit(limit)
}

const (
	// transientFiles covers the files that are open only briefly, and those of the Go runtime.
	transientFiles = 48
	// clientsMin is how many client connections are allowed however low the limit is.
	clientsMin = 8
	// logFilesMin is how many files logs may keep open however low it is.
	logFilesMin = 4
)

// share returns a fraction of the limit within bounds, or the upper bound if there is no limit.
func (f fileLimit) share(of fileLimit, least, most int) int {
	if f == 0 {
		return most
	}
	return min(max(int(f/of), least), most)
}

func (f fileLimit) reading() int { return f.share(8, 16, 256) }
func (f fileLimit) sending() int { return f.share(32, 4, 1024) }
func (f fileLimit) nodes() int   { return f.share(8, 24, 1024) }
func (f fileLimit) admin() int   { return f.share(32, 4, 64) }
func (f fileLimit) http() int    { return f.share(8, 16, 4096) }

// httpClients returns how many Kafka clients serve records at http.addr. Each has a few connections.
func (f fileLimit) httpClients() int { return min(f.http()/8, 256) }

// shared returns what is left for clients and logs.
func (f fileLimit) shared(clustered, http bool) sharedFiles {
	if f == 0 {
		return math.MaxInt
	}
	others := transientFiles + f.reading() + f.sending() + f.admin()
	if clustered {
		others += f.nodes()
	}
	if http {
		others += f.http() + f.http()/2
	}
	return sharedFiles(int(f) - others)
}

// sharedFiles is a number of files that clients and logs share. Clients can always have half, however many replicas there are, and logs
// an eighth. The rest goes to whoever comes first, except that logs leave a sixteenth for new connections.
type sharedFiles int

// clients returns how many client connections are allowed while logs have this many files open.
func (s sharedFiles) clients(logFiles int) int {
	return max(int(s)-min(max(logFiles, int(s/8)), int(s/2)), clientsMin)
}

// logs returns how many files logs may keep open while there are this many client connections.
func (s sharedFiles) logs(connections int) int {
	return max(min(int(s-s/16)-connections, int(s/2)), int(s/8), logFilesMin)
}

func (b *Broker) sharedFiles() sharedFiles {
	return b.files.shared(b.config.Cluster != nil, b.config.HTTP != nil)
}

// logFilesMax is the limit of storage.WriteFiles.
func (b *Broker) logFilesMax() int {
	if b.givenLogFiles > 0 {
		return b.givenLogFiles
	}
	connections := 0
	if b.server != nil {
		connections = b.server.OpenConnections()
	}
	return b.sharedFiles().logs(connections)
}

// advice tells the operator how to raise the limit.
func (f fileLimit) advice() string {
	return fmt.Sprintf("this process may have %d files open, connections among them: raise that (ulimit -n, "+
		"or LimitNOFILE= of its systemd unit), and restart it", f)
}
