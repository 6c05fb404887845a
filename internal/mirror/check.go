package mirror

import (
	"cmp"
	"context"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/check"
	"github.com/chronik/chronik/internal/mirror/source"
)

// check runs chronik mirror check: it reports whether the source can be mirrored with the requested spec, and changes
// nothing.
func (s *Service) check(ctx context.Context, j *job) (*mirrorjob.CheckResult, error) {
	j.Check.Spec.Rights = cmp.Or(j.Check.Spec.Rights, model.RightsDefault)
	j.report(mirrorjob.Progress{Step: "connecting to the source"})
	m, err := s.openWithLogin(ctx, &meta.Mirror{Spec: j.Check.Spec}, j.Login)
	if err != nil {
		return nil, err
	}
	defer m.Close()
	result, err := check.Run(ctx, m, *j.Check, check.Node{Disks: s.options.FreeBytes, Logins: s.options.Logins()}, j.report)
	if _, sealErr := source.Seal(s.options.SecretKey, j.Login); err == nil && sealErr != nil {
		missing := mirrorjob.Finding{
			Severity: mirrorjob.Problem, Kind: "cluster", Text: "The login cannot be stored", Remedy: sealErr.Error(),
		}
		result.Findings = append([]mirrorjob.Finding{missing}, result.Findings...)
	}
	return result, err
}
