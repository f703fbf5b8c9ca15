  Rehearsal:
    type: github.com/muster-cloud/muster/model.Rehearsal
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalRehearsal
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalRehearsal
  RehearseProjectInput:
    type: github.com/muster-cloud/muster/model.RehearseProjectInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalRehearseProjectInput
