package profile

import (
	"errors"
	"flag"
	"strconv"
	"strings"
)

// Changes are the flags that vary a shape. They are collected first, because -shape may come after them.
type Changes []func(*shape)

// AddFlags adds the flags to a set.
func (c *Changes) AddFlags(set *flag.FlagSet) {
	set.Func("rate", "`records` a second on a fixed schedule, 0 for full speed (default: the shape's)", func(text string) error {
		rate, err := strconv.ParseUint(text, 10, 31)
		*c = append(*c, func(s *shape) { s.Rate = float64(rate) })
		return err
	})
	set.Func("partitions", "`number` of partitions (default: the shape's)", func(text string) error {
		partitions, err := strconv.Atoi(text)
		if err != nil || partitions < 1 {
			return errors.New("it is 1 or more")
		}
		*c = append(*c, func(s *shape) { s.Partitions = partitions })
		return nil
	})
	set.Func("set", "a setting of the topic, as `name=value`; may be repeated", func(text string) error {
		if !strings.Contains(text, "=") {
			return errors.New("it is name=value, such as flush.ms=1000")
		}
		*c = append(*c, func(s *shape) { s.TopicConfig = append(s.TopicConfig, text) })
		return nil
	})
	set.BoolFunc("follow", "let a consumer read the records as they are written", func(text string) error {
		follow, err := strconv.ParseBool(text)
		if follow {
			*c = append(*c, func(s *shape) { s.Consumers = 1 })
		}
		return err
	})
}

// apply changes a shape.
func (c Changes) apply(s *shape) error {
	for _, change := range c {
		change(s)
	}
	if s.Reads && s.Consumers > 0 {
		return errors.New("-follow needs a shape that produces")
	}
	return nil
}
