package kafkacheck

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/preflight"
)

// Right is an operation of Kafka's ACLs, with the name that kafka-acls has for it.
type Right string

// The rights that Forebay needs on topics and groups.
const (
	Read            Right = "Read"
	Write           Right = "Write"
	DescribeConfigs Right = "DescribeConfigs"
)

func (r Right) operation() kmsg.ACLOperation {
	switch r {
	case Read:
		return kmsg.ACLOperationRead
	case Write:
		return kmsg.ACLOperationWrite
	default:
		return kmsg.ACLOperationDescribeConfigs
	}
}

// Rights are the authorized operations of KIP-430, a bit for each.
type Rights int32

// Known is false before Kafka 2.3, and for other brokers that do not tell.
func (r Rights) Known() bool { return r > 0 }

// Lacks lists those of the wanted rights that the user is known not to have.
func (r Rights) Lacks(wanted ...Right) (lacking []Right) {
	for _, right := range wanted {
		if r.Known() && r&(1<<right.operation()) == 0 {
			lacking = append(lacking, right)
		}
	}
	return lacking
}

func list(rights []Right) string {
	names := make([]string, len(rights))
	for i, right := range rights {
		names[i] = string(right)
	}
	return preflight.List(names)
}
