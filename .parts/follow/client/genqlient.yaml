  ProjectFollowing:
    type: github.com/muster-cloud/muster/model.ProjectFollowing
  FollowProjectInput:
    type: github.com/muster-cloud/muster/model.FollowProjectInput
  UnfollowProjectInput:
    type: github.com/muster-cloud/muster/model.UnfollowProjectInput
  CheckProjectTagsInput:
    type: github.com/muster-cloud/muster/model.CheckProjectTagsInput
