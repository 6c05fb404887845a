package quorum

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// publisher passes new images to a callback, and then answers the requests that led to them, so a caller sees the
// effect of its command. There are two publishers. One calls Options.Publish, which opens logs and assigns roles, and
// so waits for the disk. The other calls Options.Follow and Lead. They are separate because the active controller must
// not wait for its own node's logs: it would miss heartbeats while a large topic is created, and all brokers would be
// fenced (ADR 18).
type publisher struct {
	publish func(meta.Delta, *meta.Image)
	before  func(*meta.Image) error // if not nil, has to succeed before publish is called
	lead    func(term uint64)
	image   atomic.Pointer[meta.Image] // the newest that was published
	wake    chan struct{}              // capacity 1
	leading uint64                     // the term last passed to lead; used only by run

	mu struct {
		sync.Mutex
		offered   *meta.Image // the next image to publish, or nil
		replies   []Reply     // to deliver once it is published
		leading   uint64
		published chan struct{} // closed when the next image is published
	}
}

func newPublisher(publish func(meta.Delta, *meta.Image), lead func(uint64)) *publisher {
	p := &publisher{publish: publish, lead: lead, wake: make(chan struct{}, 1)}
	p.image.Store(new(meta.Image))
	p.mu.published = make(chan struct{})
	return p
}

// offer queues an image, which must not be older than earlier ones, with the replies that wait for it.
// The loop offers its image after every Raft message, so an offer of nothing new must not wake the goroutine.
func (p *publisher) offer(image *meta.Image, replies []Reply) {
	if image != p.image.Load() || len(replies) > 0 {
		p.queue(image, replies)
	}
}

func (p *publisher) queue(image *meta.Image, replies []Reply) {
	p.mu.Lock()
	p.mu.offered = image
	p.mu.replies = append(p.mu.replies, replies...)
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// offerLead announces that this node leads in a term, or with 0 that it does not. The image must have everything that
// was committed before that term.
func (p *publisher) offerLead(term uint64, image *meta.Image) {
	p.mu.Lock()
	p.mu.leading = term
	p.mu.Unlock()
	p.queue(image, nil)
}

func (p *publisher) take() (*meta.Image, []Reply, uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	image, replies := p.mu.offered, p.mu.replies
	p.mu.offered, p.mu.replies = nil, nil
	return image, replies, p.mu.leading
}

func (p *publisher) run(ctx context.Context) error {
	for {
		select {
		case <-p.wake:
		case <-ctx.Done():
			return nil
		}
		image, replies, leading := p.take()
		if old := p.image.Load(); image != nil && image != old {
			if p.before != nil {
				if err := p.before(image); err != nil {
					return err
				}
			}
			p.publish(meta.Diff(old, image), image)
			p.store(image)
		}
		if leading != p.leading {
			p.leading = leading
			p.lead(leading)
		}
		deliverReplies(replies)
	}
}

// store makes an image the newest published one, and wakes those who wait for it.
func (p *publisher) store(image *meta.Image) {
	p.image.Store(image)
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.mu.published)
	p.mu.published = make(chan struct{})
}

// next returns the newest published image, and a channel that is closed when another is published.
func (p *publisher) next() (*meta.Image, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.image.Load(), p.mu.published
}

// splitReplies separates the replies that wait for Options.Follow from those that wait for Publish.
func splitReplies(replies []Reply) (followed, published []Reply) {
	for _, r := range replies {
		if r.Token.(*request).followed {
			followed = append(followed, r)
		} else {
			published = append(published, r)
		}
	}
	return followed, published
}

// deliverReplies sends replies to their waiting callers.
func deliverReplies(replies []Reply) {
	for _, r := range replies {
		r.Token.(*request).done <- r
	}
}
