package point

// DropTail removes a tail object from the point, with the whole tail of each partition that may have a piece in it.
func (p *Point) DropTail(t *Tail) {
	for _, partitions := range p.Partitions {
		for n := range partitions {
			if partitions[n].Uses(t) {
				partitions[n].Runs = nil
			}
		}
	}
	p.Tails = p.TailsOf(nil)
}
