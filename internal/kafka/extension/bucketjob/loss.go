package bucketjob

import "fmt"

// Offsets names the partition and the offsets, such as "orders-0, offsets 10 to 19".
func (l Loss) Offsets() string {
	return fmt.Sprintf("%s-%d, offsets %d to %d", l.Topic, l.Partition, l.From, l.End-1)
}
