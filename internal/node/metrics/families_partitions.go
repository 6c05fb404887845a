package metrics

import "strconv"

// partitionFamilies have a series for each replica on this node, or for each follower of the
// partitions that it leads.
func partitionFamilies() []family {
	const log = "kafka.log:type=Log,name="
	return []family{
		replicaFamily("chronik_partition_leader", "", "Node that leads the partition; -1 if there is no leader.",
			func(r *replica) float64 { return float64(r.Leader) }),
		replicaFamily("chronik_partition_leader_epoch", "", "Leader epoch of the partition, which rises when its leader changes.",
			func(r *replica) float64 { return float64(r.LeaderEpoch) }),
		leaderFamily("replicascount", "ReplicasCount", "Replicas of a partition that this node leads; else 0.",
			func(r *replica) float64 { return float64(len(r.Replicas)) }),
		leaderFamily("insyncreplicascount", "InSyncReplicasCount", "In-sync replicas of a partition that this node leads; else 0.",
			func(r *replica) float64 { return float64(len(r.ISR)) }),
		leaderFamily("underreplicated", "UnderReplicated", "1 if this node leads and a replica is not in the ISR.",
			func(r *replica) float64 { return number(r.UnderReplicated()) }),
		leaderFamily("underminisr", "UnderMinIsr",
			"1 if this node leads and the ISR is smaller than min.insync.replicas, or lacks a required second rack.",
			func(r *replica) float64 { return number(r.underMinInsync()) }),
		leaderFamily("atminisr", "AtMinIsr", "1 if this node leads and the size of the ISR equals min.insync.replicas.",
			func(r *replica) float64 { return number(r.atMinInsync()) }),
		openFamily("kafka_log_log_logstartoffset", log+"LogStartOffset", "Log start offset.",
			func(r *replica) float64 { return float64(r.LogStart) }),
		openFamily("chronik_partition_high_watermark", "", "High watermark as this node knows it: consumers see the records below.",
			func(r *replica) float64 { return float64(r.HighWatermark) }),
		openFamily("kafka_log_log_logendoffset", log+"LogEndOffset", "Log end offset: the offset of the next record.",
			func(r *replica) float64 { return float64(r.LogEnd) }),
		openFamily("kafka_log_log_size", log+"Size", "Bytes of the log's segments on this node's disk.",
			func(r *replica) float64 { return float64(r.Size) }),
		followerFamily("chronik_partition_follower_lag_records",
			"Records that a follower of this node has not acknowledged as fsynced.",
			func(_ *scrape, r *replica, f *Follower) (float64, bool) {
				n, ok := r.Lag(f)
				return float64(n), ok
			}),
		followerFamily("chronik_partition_follower_lag_seconds", "For how long a follower of this node has been behind its leader.",
			func(s *scrape, _ *replica, f *Follower) (float64, bool) {
				d, ok := f.LagTime(s.now)
				return d.Seconds(), ok
			}),
		followerFamily("chronik_partition_follower_stalled_seconds",
			"For how long a stalled follower of this node has made no progress. Other followers have no series.",
			func(s *scrape, _ *replica, f *Follower) (float64, bool) {
				return s.now.Sub(f.Stalled).Seconds(), !f.Stalled.IsZero()
			}),
	}
}

func partitionLabels() []string { return []string{"topic", "partition"} }

// familyOfReplicas has a series for each replica that include accepts.
func familyOfReplicas(name, bean, help string, include func(*replica) bool, value func(*replica) float64) family {
	return family{
		name: name, kind: gauge, labels: partitionLabels(), mbean: bean, help: help,
		collect: func(s *scrape, out *output) {
			for i := range s.replicas.each {
				if r := &s.replicas.each[i]; include(r) {
					out.add(value(r), r.Topic, r.number)
				}
			}
		},
	}
}

// replicaFamily has a series for each replica.
func replicaFamily(name, bean, help string, value func(*replica) float64) family {
	return familyOfReplicas(name, bean, help, func(*replica) bool { return true }, value)
}

// openFamily has a series for each replica with an open log.
func openFamily(name, bean, help string, value func(*replica) float64) family {
	return familyOfReplicas(name, bean, help, func(r *replica) bool { return r.Offline == nil }, value)
}

// leaderFamily has the leader's value, and 0 on other nodes, as in Kafka.
func leaderFamily(name, bean, help string, value func(*replica) float64) family {
	return replicaFamily("kafka_cluster_partition_"+name, "kafka.cluster:type=Partition,name="+bean, help,
		func(r *replica) float64 {
			if !r.leading {
				return 0
			}
			return value(r)
		})
}

// followerFamily has a series for each follower with a value.
func followerFamily(name, help string, value func(*scrape, *replica, *Follower) (float64, bool)) family {
	return family{
		name: name, kind: gauge, labels: append(partitionLabels(), "follower"), help: help,
		collect: func(s *scrape, out *output) {
			followers := s.replicas.followers
			for i := range s.replicas.each {
				r := &s.replicas.each[i]
				for j := range followers[:r.followers] {
					if v, ok := value(s, r, &followers[j]); ok {
						out.add(v, r.Topic, r.number, strconv.Itoa(int(followers[j].Node)))
					}
				}
				followers = followers[r.followers:]
			}
		},
	}
}
