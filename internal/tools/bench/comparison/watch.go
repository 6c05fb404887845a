package comparison

import (
	"context"
	"errors"
	"sync"
	"time"
)

// sampleInterval is how often the nodes' resource use is sampled during a load.
const sampleInterval = 100 * time.Millisecond

// usageSample is the nodes' resource use at some time.
type usageSample struct {
	at time.Time
	Usage
}

// sampleUsage samples a cluster's resource use before, during and after do. The error is that of sampling.
func sampleUsage(c Cluster, do func()) ([]usageSample, error) {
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

// used is the nodes' resource use over an interval.
type used struct {
	cpu           time.Duration
	compiled      time.Duration
	residentBytes int64 // the maximum
	diskWrites    float64
	diskCounted   bool
}

// usageBetween computes the resource use in an interval from chronological samples. Totals are interpolated linearly.
func usageBetween(samples []usageSample, from, to time.Time) used {
	increase := func(of func(Usage) float64) float64 { return totalAt(samples, to, of) - totalAt(samples, from, of) }
	u := used{
		cpu:         time.Duration(increase(func(u Usage) float64 { return float64(u.CPU) })),
		compiled:    time.Duration(increase(func(u Usage) float64 { return float64(u.Compiled) })),
		diskWrites:  increase(func(u Usage) float64 { return float64(u.DiskWrites) }),
		diskCounted: samples[0].DiskCounted,
	}
	for i, l := range samples {
		// The samples just outside the interval count too, so that there is at least one.
		before := i+1 < len(samples) && samples[i+1].at.Before(from)
		after := i > 0 && samples[i-1].at.After(to)
		if !before && !after {
			u.residentBytes = max(u.residentBytes, l.ResidentBytes)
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
