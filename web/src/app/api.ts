export { ApiError, get, messageOf, post, stream } from "./request";
export { type Resource, useResource } from "./resource";
