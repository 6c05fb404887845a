package verify

// Ledger tracks which records were acknowledged. Page p of n owns the sequence numbers p, p+n, p+2n …, so that senders share
// no state, and equally fast ones leave no gaps.
type Ledger struct {
	pages []*Page
}

// Page is one sender's part of a ledger.
type Page struct {
	first, step  uint64
	next         uint64
	acknowledged bitmap
	count        int64
}

// NewLedger makes a ledger of so many pages, 1 or more.
func NewLedger(pages int) *Ledger {
	l := &Ledger{pages: make([]*Page, pages)}
	for i := range l.pages {
		l.pages[i] = &Page{first: uint64(i), step: uint64(pages), next: uint64(i)}
	}
	return l
}

// Page is one of the pages, from 0.
func (l *Ledger) Page(i int) *Page { return l.pages[i] }

// Acknowledged returns the number of acknowledged records.
func (l *Ledger) Acknowledged() int64 {
	n := int64(0)
	for _, p := range l.pages {
		n += p.count
	}
	return n
}

// Next returns the sequence number of the sender's next record.
func (p *Page) Next() uint64 {
	n := p.next
	p.next += p.step
	return n
}

// Acknowledge marks a record of this page as acknowledged. It may run concurrently with Next, but not with itself.
func (p *Page) Acknowledge(sequence uint64) {
	p.acknowledged.set(sequence / p.step)
	p.count++
}

// pageOf returns the page that owns a sequence number, and whether that number was ever sent.
func (l *Ledger) pageOf(sequence uint64) (*Page, bool) {
	p := l.pages[sequence%uint64(len(l.pages))]
	return p, sequence < p.next
}

// bitmap is a set of small numbers, and grows with them.
type bitmap []uint64

func (b *bitmap) set(i uint64) {
	for uint64(len(*b)) <= i/64 {
		*b = append(*b, 0)
	}
	(*b)[i/64] |= 1 << (i % 64)
}

func (b bitmap) has(i uint64) bool {
	return i/64 < uint64(len(b)) && b[i/64]>>(i%64)&1 == 1
}
