  Rehearsal:
    type: github.com/muster-cloud/muster/model.Rehearsal
  RehearseProjectInput:
    type: github.com/muster-cloud/muster/model.RehearseProjectInput
