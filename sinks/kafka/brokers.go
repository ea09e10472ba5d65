package kafka

// ListedBrokers returns how many brokers the table lists. The node keeps files free for them.
func (s *Settings) ListedBrokers() int { return len(s.Brokers) }
