package mirror

import (
	"context"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

// refreshEnds adds to a status what the source has taken since the last fetches. Where it does not tell, the lag is unknown.
func (s *Service) refreshEnds(ctx context.Context, mirror *meta.Mirror, status *mirrorjob.MirrorStatus) {
	var ends site.Offsets
	m, err := s.Open(mirror)
	if err == nil {
		defer m.Close()
		ends, err = m.Offsets(ctx, site.Partitions(m.Topics(model.MirrorFollowing)), site.End)
	}
	if err != nil {
		status.Errors = append([]string{err.Error()}, status.Errors...)
	}
	for _, t := range status.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			switch end, told := ends[model.TopicPartition{Topic: t.Name, Partition: p.Partition}]; {
			case t.Phase != model.MirrorFollowing.String():
			case !told:
				p.LagRecords = -1
			case p.LagRecords >= 0 && end > p.SourceEnd:
				p.LagRecords, p.SourceEnd = p.LagRecords+int64(end-p.SourceEnd), end
			}
		}
	}
}
