package controller

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// The methods in this file implement extendedCommand for the commands of mirrors that gained fields in protocol 5.

func sinceIf(extended bool) model.Protocol {
	if extended {
		return model.Protocol5
	}
	return model.Protocol4
}

func (c CreateMirror) since() model.Protocol { return sinceIf(c.Spec.Rights != "") }

// before drops the choice of rights, which the mirror's notes have too.
func (c CreateMirror) before(model.Protocol) Command {
	c.Spec.Rights = ""
	return c
}

func (c AlterMirror) since() model.Protocol { return sinceIf(c.Spec.Rights != "") }

// before drops the choice of rights, which the mirror's notes have too.
func (c AlterMirror) before(model.Protocol) Command {
	c.Spec.Rights = ""
	return c
}

func (c MirrorTopics) since() model.Protocol {
	return sinceIf(slices.ContainsFunc(c.Topics, func(t MirrorTopic) bool { return t.OwnID }))
}

// before asks for the source's topic ids. An earlier release refuses a topic that cannot have its id.
func (c MirrorTopics) before(model.Protocol) Command {
	c.Topics = slices.Clone(c.Topics)
	for i := range c.Topics {
		c.Topics[i].OwnID = false
	}
	return c
}

func (c SetMirrorCheckpoint) since() model.Protocol { return sinceIf(len(c.Held) > 0) }

// before drops the held topics, since an earlier release holds all topics of a failover at once.
func (c SetMirrorCheckpoint) before(model.Protocol) Command {
	c.Held = nil
	return c
}
