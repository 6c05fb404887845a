package broker

const (
	// What an idle replica takes. It is a directory of up to seven small files.
	replicaMemoryBytes = 12 << 10
	replicaInodes      = 8
	blockBytes         = 4 << 10
	// By default one user's replicas may take a quarter of the memory and an eighth of the disks. All users get twice that, and
	// on disk twice as much again for deleted topics.
	userMemoryShare = 4
	userDiskShare   = 8
	// userReplicasMin and userReplicasMax bound the default. All users together stay below the number of leaders that one entry
	// of the metadata log can take from a broker.
	userReplicasMin = 1000
	userReplicasMax = 100_000

	// What a segment takes however small it is. Small segments may take a smallSegmentShare-th of the memory and of a disk.
	segmentMemoryBytes = 1 << 10
	segmentInodes      = 4
	smallSegmentShare  = 64
	smallSegmentsMin   = 1000
	smallSegmentsMax   = 200_000
)

// userReplicasMax returns max.replicas.per.user, or its default for this machine.
func (b *Broker) userReplicasMax() int32 {
	if set := b.config.UserReplicasMax; set > 0 {
		return set
	}
	var files int64
	for _, dir := range b.dirs.Logs {
		files += b.smallFilesIn(dir.Path)
	}
	return defaultUserReplicas(b.sharesOfOneUser()*b.config.Memory.AvailableBytes, files)
}

// sharesOfOneUser returns the factor for a user's default limits of replicas and producers. A node without logins has no other user
// to keep room for, so its user gets twice as much.
func (b *Broker) sharesOfOneUser() int64 {
	if b.config.HasSecureListener() {
		return 1
	}
	return 2
}

// defaultUserReplicas returns the default of max.replicas.per.user. A memory of 0 is unknown.
func defaultUserReplicas(memoryBytes, smallFiles int64) int32 {
	n := min(smallFiles/userDiskShare/replicaInodes, userReplicasMax)
	if memoryBytes > 0 {
		n = min(n, memoryBytes/userMemoryShare/replicaMemoryBytes)
	}
	return int32(max(n, userReplicasMin))
}

// smallSegmentsMax returns storage.DiskOptions.SmallSegmentsMax for a directory.
func (b *Broker) smallSegmentsMax(dir string) int64 {
	n := min(b.smallFilesIn(dir)/smallSegmentShare/segmentInodes, smallSegmentsMax)
	if memory := b.config.Memory.AvailableBytes; memory > 0 {
		n = min(n, memory/smallSegmentShare/segmentMemoryBytes/int64(len(b.dirs.Logs)))
	}
	return max(n, smallSegmentsMin)
}

// smallFilesIn returns how many files of one block a directory's disk can hold, or a huge number if that is unknown.
func (b *Broker) smallFilesIn(dir string) int64 {
	usage, err := b.fs.Usage(dir)
	if err != nil || usage.TotalBytes == 0 {
		return 1 << 40
	}
	files := usage.TotalBytes / blockBytes
	if usage.Inodes > 0 {
		files = min(files, usage.Inodes)
	}
	return int64(files)
}
