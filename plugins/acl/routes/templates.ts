/** /v1/acl/templated-policies and /v1/acl/templated-policy/, which Consul has since 1.17. */

import { string, struct } from "../../../core/formats/go/json-decode.ts";
import { validateTemplatedPolicy } from "../../../core/state/acl/names.ts";
import { type Template, templates } from "../../../core/state/acl/templates.ts";
import { asString, readBody } from "../../http/bodies.ts";
import type { ApiContext } from "../../http/context.ts";
import { isPretty } from "../../http/query.ts";
import { HttpError, jsonReply } from "../../http/reply.ts";
import type { HttpRequest, Method, Route } from "../../http/route.ts";
import { rulesText } from "../explain.ts";

const variables = struct("structs.ACLTemplatedPolicyVariables", { Name: string });
const nameSchema = { type: "object", properties: { name: { type: "string", minLength: 1 } }, required: ["name"] };

export function aclTemplateRoutes(context: ApiContext): readonly Route[] {
  const route = (method: Method, path: string, respond: (request: HttpRequest) => object): Route => ({
    path,
    methods: [method],
    needs: { resource: "acl", action: "read" },
    handle: async (request) => jsonReply(JSON.stringify(await respond(request)), isPretty(request, context.agent)),
  });
  return [
    route("GET", "/v1/acl/templated-policies", () =>
      Object.fromEntries([...templates.keys()].sort().map((name) => [name, described(name)])),
    ),
    route("GET", "/v1/acl/templated-policy/name/", ({ rest }) => described(rest)),
    { ...route("POST", "/v1/acl/templated-policy/preview/", preview), body: variables },
  ];
}

function described(name: string): object {
  const { takesName, rules, description } = templateOf(name);
  const Schema = takesName ? JSON.stringify(nameSchema) : "";
  return { TemplateName: name, Schema, Template: rulesText(rules("{{.Name}}")), Description: description };
}

/** Answers with a policy that is not stored, and so has no ID. */
async function preview(request: HttpRequest): Promise<object> {
  const template = request.rest;
  const { takesName, rules } = templateOf(template);
  const name = takesName ? asString((await readBody(request, variables, { unknownFields: "refuse" }))["Name"]) : "";
  const error = validateTemplatedPolicy({ template, name });
  if (error !== undefined) throw new HttpError(400, error);
  const Description = `synthetic policy generated from templated policy: ${template}`;
  return {
    ID: "",
    Name: "synthetic-policy",
    Description,
    Rules: rulesText(rules(name)),
    Hash: "",
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

function templateOf(name: string): Template {
  const template = templates.get(name);
  if (template === undefined) throw new HttpError(400, `Invalid templated policy Name: ${name}`);
  return template;
}
