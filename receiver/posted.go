package receiver

import (
	"fmt"

	"forebay/internal/record"
)

// checkName refuses a name under which the log has topics of an HTTP receiver. The receiver would
// take them for topics that it has read, and would begin at the wrong offsets.
func (r *Receiver) checkName() error {
	for _, topic := range r.topicLog.Topics() {
		if id, _ := r.topicLog.TopicID(topic); id == record.PostedTopicID() {
			return fmt.Errorf("the log contains topic %q from an HTTP receiver with the same name; rename this receiver", topic)
		}
	}
	return nil
}
