/** The part of the POSIX shell's grammar that tutorials use. All else is refused by name. */

/** Words are as typed, with their quotes, because an earlier command may yet set a variable. */
export interface Stage {
  readonly words: string[];
  readonly redirects: { "<"?: string; ">"?: string; ">>"?: string };
}

interface Pipeline {
  /** The operator before it. */
  readonly after: ";" | "&&" | "||";
  readonly stages: Stage[];
}

const token =
  /[^\S\n]+|\\\n|#[^\n]*|(?<sign>&&|\|\||>>|[|;\n>]|<(?!<))|(?<word>(?!\d>)(?:'[^']*'|"(?:\\.|[^"\\`])*"|\\.|[^\s'"\\|&;<>()`])+)|(?<stray><<|\d>|.)/gs;

/** Throws an error that names the mistake. */
export function parse(script: string): readonly Pipeline[] {
  const pipelines: Pipeline[] = [];
  let stage: Stage = { words: [], redirects: {} };
  let pipeline: Pipeline = { after: ";", stages: [] };
  let redirect: keyof Stage["redirects"] | undefined;
  for (const { groups = {} } of `${script} \n;`.matchAll(token)) {
    const { sign, word, stray } = groups;
    if (stray !== undefined) throw new Error(complaintAbout(stray));
    if (word !== undefined) {
      if (redirect === undefined) stage.words.push(word);
      else stage.redirects[redirect] = word;
      redirect = undefined;
    }
    if (sign === undefined) continue;
    if (redirect !== undefined) throw new Error(`the name of a file must follow ${redirect}`);
    if (sign === "<" || sign === ">" || sign === ">>") redirect = sign;
    else if (stage.words.length > 0) {
      pipeline.stages.push(stage);
      stage = { words: [], redirects: {} };
      if (sign === "|") continue;
      pipelines.push(pipeline);
      pipeline = { after: sign === "&&" || sign === "||" ? sign : ";", stages: [] };
    } else if (sign !== "\n" && (sign !== ";" || pipeline.after !== ";" || pipeline.stages.length > 0))
      throw new Error("|, && and || need a command on both sides");
  }
  return pipelines;
}

function complaintAbout(stray: string): string {
  if (stray === "'" || stray === '"') return `the quote ${stray} is not closed`;
  return `this small shell does not know ${stray}. If it is part of an argument, put that in 'quotes'`;
}

/** Removes quotes and fills in variables. The result is always one argument. */
export function expand(word: string, env: Readonly<Record<string, string>>): string {
  const fill = (part: string): string =>
    part.replace(/\\\n|\\([$"\\`])|\$(\w+|\?)|\$\{(\w+)\}|\$\(/g, (all, escaped, bare, braced) => {
      if (all === "$(") throw new Error(complaintAbout(all));
      return escaped ?? (Object.hasOwn(env, bare ?? braced ?? "") ? env[bare ?? braced] : "");
    });
  return word.replace(
    /'([^']*)'|"((?:\\.|[^"\\])*)"|\\([^\n])|\\\n|[^'"\\]+/gs,
    (all, single, double, escaped) => single ?? escaped ?? fill(double ?? all),
  );
}
