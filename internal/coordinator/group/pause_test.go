package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestAPausedCoordinatorRemovesOnlyClassicMembersThatStaySilent(t *testing.T) {
	d := newDriver(t)
	ids, generation := d.stable(2)
	d.Pause(time.Hour)
	wantCode(t, d.heartbeat(ids[0], "", generation), nil)
	d.Advance(5 * time.Second) // half a session
	wantCode(t, d.heartbeat(ids[1], "", generation), kerr.UnknownMemberID)

	wantCode(t, d.heartbeat(ids[0], "", generation), kerr.RebalanceInProgress)
	d.Pause(time.Hour)
	wantCode(t, d.heartbeat(ids[0], "", generation), kerr.RebalanceInProgress)
}

func TestAPausedCoordinatorKeepsConsumersThatHaveToRevoke(t *testing.T) {
	d, a, b := newConsumerDriver(t, 2), newConsumerClient("a"), newConsumerClient("b")
	a.has(d, 2)
	b.has(d, 0)
	d.consumerHeartbeat(a.request()) // it is told to revoke
	d.Pause(time.Hour)
	wantCode(t, a.beat(d), nil)
	wantCode(t, b.beat(d), nil)
}

func TestAPausedCoordinatorKeepsShareMembers(t *testing.T) {
	d := newConsumerDriver(t, 1)
	epoch := d.shareHeartbeat("a", joinEpoch).MemberEpoch
	d.Pause(time.Hour)
	wantCode(t, d.shareHeartbeat("a", epoch).ErrorCode, nil)
}
