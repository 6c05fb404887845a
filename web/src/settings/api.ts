export type Kind = "topic" | "group" | "node" | "cluster";
export type Origin = Kind | "static" | "default";

/** Whose settings are shown. */
export type Owner = { kind: Kind; name: string };

/** The value that one origin gives, under the name that it was given by. */
export type Layer = { name: string; value: string | null; origin: Origin };

/** What some nodes agree on. The first layer is in force, and the last is the default. */
export type State = { nodes: number[]; value: string | null; layers: Layer[] };

export type Setting = {
  name: string;
  doc: string;
  type: string;
  valid: string;
  secret: boolean;
  read_only: boolean;
  ignored: boolean;
  states: State[];
};

export type Listing = { settings: Setting[]; silent: number[] };

export type Remarks = { notes: string[]; warnings: string[] };

export type Effect = Remarks & { steps: { nodes: number[]; before: Layer; after: Layer }[] };
