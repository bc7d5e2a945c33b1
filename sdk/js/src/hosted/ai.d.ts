// The types of `firebase/ai` and `firebase/vertexai`. Every request rejects with `ai/unimplemented`.

import { type FirebaseApp, FirebaseError } from '../firestore/app.js';

type Enumeration = Readonly<Record<string, string>>;
type Prompt = string | object;

export interface AI {
  app: FirebaseApp;
}

export interface EnhancedGenerateContentResponse {
  text(): string;
  functionCalls(): { name: string; args: object }[] | undefined;
}

export interface GenerateContentResult {
  response: EnhancedGenerateContentResponse;
}

export interface GenerateContentStreamResult {
  stream: AsyncIterable<EnhancedGenerateContentResponse>;
  response: Promise<EnhancedGenerateContentResponse>;
}

export class AIError extends FirebaseError {}

export class Backend {
  constructor(location?: string);
}
export class AgentPlatformBackend extends Backend {}
export class GoogleAIBackend extends Backend {}
export class VertexAIBackend extends Backend {}

export class Schema {
  constructor(fields?: object);
  static anyOf(fields: object): AnyOfSchema;
  static array(fields: object): ArraySchema;
  static boolean(fields?: object): BooleanSchema;
  static enumString(fields: object): StringSchema;
  static integer(fields?: object): IntegerSchema;
  static number(fields?: object): NumberSchema;
  static object(fields: object): ObjectSchema;
  static string(fields?: object): StringSchema;
}
export class AnyOfSchema extends Schema {}
export class ArraySchema extends Schema {}
export class BooleanSchema extends Schema {}
export class IntegerSchema extends Schema {}
export class NumberSchema extends Schema {}
export class ObjectSchema extends Schema {}
export class StringSchema extends Schema {}

export class ChatSessionBase {
  getHistory(): Promise<object[]>;
  sendMessage(prompt: Prompt): Promise<GenerateContentResult>;
  sendMessageStream(prompt: Prompt): Promise<GenerateContentStreamResult>;
}
export class ChatSession extends ChatSessionBase {}
export class LiveSession {
  send(prompt: Prompt, isComplete?: boolean): Promise<void>;
  receive(): AsyncIterable<object>;
  close(): Promise<void>;
}

export class AIModel {}
export class GenerativeModel extends AIModel {
  countTokens(prompt: Prompt): Promise<{ totalTokens: number }>;
  generateContent(prompt: Prompt, more?: object): Promise<GenerateContentResult>;
  generateContentStream(prompt: Prompt, more?: object): Promise<GenerateContentStreamResult>;
  initializeDeviceModel(onProgress?: (fraction: number) => void): Promise<void>;
  startChat(settings?: object): ChatSession;
}
export class TemplateGenerativeModel extends GenerativeModel {}
export class LiveGenerativeModel extends AIModel {
  connect(settings?: object): Promise<LiveSession>;
}
export class ImagenModel extends AIModel {
  generateImages(prompt: string): Promise<{
    images: { mimeType: string; bytesBase64Encoded: string }[];
  }>;
}

export function getAI(app?: FirebaseApp, options?: object): AI;
export const getVertexAI: typeof getAI;
export function getGenerativeModel(ai: AI, model: object, options?: object): GenerativeModel;
export function getImagenModel(ai: AI, model: object, options?: object): ImagenModel;
export function getLiveGenerativeModel(ai: AI, model: object): LiveGenerativeModel;
export function getTemplateGenerativeModel(ai: AI, options?: object): TemplateGenerativeModel;
export function startAudioConversation(
  session: LiveSession,
  options?: object,
): Promise<{ stop(): Promise<void> }>;

export const POSSIBLE_ROLES: readonly string[];
export const AIErrorCode: Enumeration;
export const BackendType: Enumeration;
export const BlockReason: Enumeration;
export const FinishReason: Enumeration;
export const FunctionCallingMode: Enumeration;
export const HarmBlockMethod: Enumeration;
export const HarmBlockThreshold: Enumeration;
export const HarmCategory: Enumeration;
export const HarmProbability: Enumeration;
export const HarmSeverity: Enumeration;
export const ImageConfigAspectRatio: Enumeration;
export const ImageConfigImageSize: Enumeration;
export const InferenceMode: Enumeration;
export const InferenceSource: Enumeration;
export const Language: Enumeration;
export const LiveResponseType: Enumeration;
export const Modality: Enumeration;
export const Outcome: Enumeration;
export const ResponseModality: Enumeration;
export const SchemaType: Enumeration;
export const ThinkingLevel: Enumeration;
export const URLRetrievalStatus: Enumeration;

// Keeps the declarations without `export` private.
export {};
