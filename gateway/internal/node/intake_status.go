package node

import (
	"cmp"
	"slices"

	"forebay/internal/api"
	"forebay/internal/record"
)

// showIntake adds what the receivers of a term are doing to a lane's status.
func (local *localLane) showIntake(l *api.Lane, in *intake) {
	all, each := in.receiverStatuses()
	l.Intake.RecordsPerSecond, l.Intake.BytesPerSecond = all.RecordsPerSecond, all.BytesPerSecond
	l.Intake.Share, l.Intake.HeldBy = all.Share, cmp.Or(l.Intake.HeldBy, all.HeldBy)
	waits := in.waits.Load()
	l.Intake.Problem = local.completeCommands(withWait(all.Problem, waits), local.number)
	if waits != nil {
		l.Intake.Narrowed = &api.Narrowed{Reason: local.completeCommands(*waits, local.number), Trouble: local.completeCommands(all.Problem, local.number)}
	}
	for _, p := range all.Partitions {
		l.Partitions = append(l.Partitions, api.Partition{
			Topic: p.Topic, Partition: p.Partition, Next: p.Next, End: p.End, State: string(p.State), Detail: p.Detail,
		})
	}
	c := local.current()
	if len(c.Receivers) == 0 {
		return
	}
	for i := range l.Partitions {
		l.Partitions[i].Receiver = record.ReceiverOf(l.Partitions[i].Topic)
	}
	for _, from := range c.Sources() {
		shown := api.Receiver{Name: from.Name, Kind: api.ReceiverKafka, Limit: from.MaxRate}
		if i := slices.Index(in.sources, in.named(from.Name)); i >= 0 {
			s := each[i]
			shown.RecordsPerSecond, shown.BytesPerSecond, shown.HeldBy, shown.Problem = s.RecordsPerSecond, s.BytesPerSecond, s.HeldBy, s.Problem
		}
		if from.HTTP != nil {
			shown.Kind = api.ReceiverHTTP
		}
		if w := local.posts.Writer(local.number); w != nil && from.HTTP != nil {
			s := w.Status(from.Name)
			shown.RecordsPerSecond, shown.BytesPerSecond, shown.HeldBy, shown.Problem = s.RecordsPerSecond, s.BytesPerSecond, s.HeldBy, s.Problem
			l.Intake.RecordsPerSecond += s.RecordsPerSecond
			l.Intake.BytesPerSecond += s.BytesPerSecond
			l.Intake.HeldBy = cmp.Or(l.Intake.HeldBy, s.HeldBy)
		}
		shown.Problem = local.completeCommands(shown.Problem, local.number)
		l.Receivers = append(l.Receivers, shown)
	}
}

// intakeReady lists what keeps a leader from receiving. Trouble with Kafka does not count beside
// an HTTP receiver, because a load balancer would then stop the posts too.
func (local *localLane) intakeReady(lead *lead) []string {
	if len(local.current().HTTPSources()) > 0 {
		return nil
	}
	return lead.ready(lead.receiver.Status())
}
