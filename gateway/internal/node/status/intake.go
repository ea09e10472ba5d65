package status

import (
	"cmp"
	"slices"

	"forebay/gateway/internal/node/intake"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/record"
)

// showIntake adds what the receivers of a term are doing to a lane's status.
func (local laneStatus) showIntake(l *api.Lane, in *intake.Intake) {
	all, each := in.ReceiverStatuses()
	l.Intake.RecordsPerSecond, l.Intake.BytesPerSecond = all.RecordsPerSecond, all.BytesPerSecond
	l.Intake.Share, l.Intake.HeldBy = all.Share, cmp.Or(l.Intake.HeldBy, all.HeldBy)
	waits := in.Waits()
	l.Intake.Problem = local.Complete(intake.WithWait(all.Problem, waits))
	if waits != nil {
		l.Intake.Narrowed = &api.Narrowed{Reason: local.Complete(*waits), Trouble: local.Complete(all.Problem)}
	}
	for _, p := range all.Partitions {
		l.Partitions = append(l.Partitions, api.Partition{
			Topic: p.Topic, Partition: p.Partition, Next: p.Next, End: p.End, State: string(p.State), Detail: p.Detail,
		})
	}
	c := local.of.InForce.File()
	if len(c.Receivers) == 0 {
		return
	}
	for i := range l.Partitions {
		l.Partitions[i].Receiver = record.ReceiverOf(l.Partitions[i].Topic)
	}
	for _, from := range c.Sources() {
		shown := api.Receiver{Name: from.Name, Kind: api.ReceiverKafka, Limit: from.MaxRate}
		if i := slices.Index(in.Sources, in.Named(from.Name)); i >= 0 {
			s := each[i]
			shown.RecordsPerSecond, shown.BytesPerSecond, shown.HeldBy, shown.Problem = s.RecordsPerSecond, s.BytesPerSecond, s.HeldBy, s.Problem
		}
		if from.HTTP != nil {
			shown.Kind = api.ReceiverHTTP
		}
		if w := local.of.Posts.Writer(local.Number); w != nil && from.HTTP != nil {
			s := w.Status(from.Name)
			shown.RecordsPerSecond, shown.BytesPerSecond, shown.HeldBy, shown.Problem = s.RecordsPerSecond, s.BytesPerSecond, s.HeldBy, s.Problem
			l.Intake.RecordsPerSecond += s.RecordsPerSecond
			l.Intake.BytesPerSecond += s.BytesPerSecond
			l.Intake.HeldBy = cmp.Or(l.Intake.HeldBy, s.HeldBy)
		}
		shown.Problem = local.Complete(shown.Problem)
		l.Receivers = append(l.Receivers, shown)
	}
}

// intakeReady lists what keeps a leader from receiving. Trouble with Kafka does not count beside
// an HTTP receiver, because a load balancer would then stop the posts too.
func (local laneStatus) intakeReady(lead *lanes.Lead) []string {
	if len(local.of.InForce.File().HTTPSources()) > 0 {
		return nil
	}
	return receiverReasons(lead, lead.Intake.Status())
}
