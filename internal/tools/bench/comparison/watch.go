package comparison

import (
	"context"
	"errors"
	"sync"
	"time"
)

// sampleInterval is how often the nodes' resource use is sampled during a load.
const sampleInterval = 100 * time.Millisecond

// Usage is the nodes' resource use, since their start or during an interval.
type Usage struct {
	Took          time.Duration   // the interval's length
	CPU           time.Duration   // user and system time of all nodes
	NodeCPU       []time.Duration // that of each node
	Compiled      time.Duration   // how long a node's JIT compilers have worked, on average
	ResidentBytes int64           // of the largest node; of an interval, the most at any sample
	DiskWrites    float64         // write requests that the device with the nodes' directories has completed
	DiskCounted   bool            // false if the directories are on no block device
}

// Watch returns what the nodes use during a step, which must not start or stop one. It does not wake an idle node.
func Watch(n Nodes, step func() error) (Usage, error) {
	var failure error
	samples, err := sampleUsage(n, func() { failure = step() })
	return usageBetween(samples, samples[0].at, samples[len(samples)-1].at), errors.Join(failure, err)
}

// usageSample is the nodes' resource use at some time.
type usageSample struct {
	at time.Time
	Usage
}

// sampleUsage samples a cluster's resource use before, during and after do. The error is that of sampling.
func sampleUsage(c Nodes, do func()) ([]usageSample, error) {
	ctx, done := context.WithCancel(context.Background())
	var samples []usageSample
	var failure error
	take := func() {
		u, err := c.Usage()
		failure = errors.Join(failure, err)
		samples = append(samples, usageSample{at: time.Now(), Usage: u})
	}
	take()
	var watching sync.WaitGroup
	watching.Go(func() {
		again := time.NewTicker(sampleInterval)
		defer again.Stop()
		for failure == nil {
			select {
			case <-again.C:
				take()
			case <-ctx.Done():
				return
			}
		}
	})
	do()
	done()
	watching.Wait()
	if failure == nil {
		take()
	}
	return samples, failure
}

// usageBetween computes the resource use in an interval from chronological samples. Totals are interpolated linearly.
func usageBetween(samples []usageSample, from, to time.Time) Usage {
	increase := func(of func(Usage) float64) float64 { return totalAt(samples, to, of) - totalAt(samples, from, of) }
	u := Usage{
		Took:        to.Sub(from),
		CPU:         time.Duration(increase(func(u Usage) float64 { return float64(u.CPU) })),
		Compiled:    time.Duration(increase(func(u Usage) float64 { return float64(u.Compiled) })),
		DiskWrites:  increase(func(u Usage) float64 { return u.DiskWrites }),
		DiskCounted: samples[0].DiskCounted,
	}
	for node := range samples[len(samples)-1].NodeCPU { // a sample that failed is the last, and has none
		u.NodeCPU = append(u.NodeCPU, time.Duration(increase(func(u Usage) float64 { return float64(u.NodeCPU[node]) })))
	}
	for i, l := range samples {
		// The samples just outside the interval count too, so that there is at least one.
		before := i+1 < len(samples) && samples[i+1].at.Before(from)
		after := i > 0 && samples[i-1].at.After(to)
		if !before && !after {
			u.ResidentBytes = max(u.ResidentBytes, l.ResidentBytes)
		}
	}
	return u
}

// totalAt returns the value of a growing total at some time.
func totalAt(samples []usageSample, at time.Time, of func(Usage) float64) float64 {
	for i, l := range samples {
		if l.at.Before(at) {
			continue
		}
		if i == 0 {
			return of(l.Usage)
		}
		last := samples[i-1]
		share := float64(at.Sub(last.at)) / float64(l.at.Sub(last.at))
		return of(last.Usage) + share*(of(l.Usage)-of(last.Usage))
	}
	return of(samples[len(samples)-1].Usage)
}
